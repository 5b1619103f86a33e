/// Fuzz tests for all parsers of external input. Start with `FuzzTarget` and `FuzzTrial`.
///
///     Fixtures/fuzz/TARGET/*  ──▶ FuzzCorpus ──▶ FuzzMutator ──▶ FuzzTarget.repair ──▶ FuzzTrial
///     seeds and earlier                mutations,          checksums           each input at
///     findings                         tokens, splices     corrected           a page's end
///                                                                                   │
///                        FuzzFinding ◀── FuzzTarget.check: the parser's promises ◀──┘
///
/// For any input a parser must not trap, read past the end, run too long or use memory out of
/// proportion. Input that arrives in pieces must give the same result as in one. A parsed value
/// must survive encoding and parsing again.
///
/// Half of the mutated inputs get correct checksums, because most parsers stop at a wrong one.
/// `kvd-fuzz` runs the targets with libFuzzer, which is guided by coverage, or with `FuzzMutator`
/// alone.
package enum Fuzzing {}

/// A violated invariant of a parser.
package struct FuzzFinding: Error, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }
}
