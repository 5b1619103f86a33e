/// How far `--bump-revision` raises a revision, so that no client has seen the result.
package enum RevisionRaise {
    /// A bump of this size is meant to outrun any cluster.
    static let largeBump: Int64 = 100_000_000
    /// A cluster may have made so many revisions that its archive lacks.
    private static let unarchivedMax: Int64 = 1_000_000

    /// Returns the least multiple of `bump` that takes `revision` above `seen`. With a multiple,
    /// members agree although their copies of an archive end at different revisions.
    package static func amount(_ bump: Int64, from revision: Int64, above seen: Int64) -> Int64 {
        guard bump > 0, seen > revision else { return bump }
        let distance = Int128(seen - revision) + Int128(bump >= largeBump ? unarchivedMax : 0)
        return Int64(clamping: (distance / Int128(bump) + 1) * Int128(bump))
    }
}
