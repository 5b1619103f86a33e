/// The hashes and sizes of consecutive changes, for a store that has postponed them.
///
///     RevisionStore.takeUnsummed   the writer's thread collects the changes, and copies none
///     run                          any thread hashes their versions
///     RevisionStore.add            the writer's thread adds the sums, in the order of the changes
package final class ChangeSums {
    let positions: Range<Int>
    /// Each part is within one chunk of the history.
    let parts: [ArraySlice<Change>]
    /// The sum of the records that the changes have written.
    private(set) var written = ContentSum()
    /// The garbage of each part.
    private(set) var garbage: [Garbage] = []

    init(from start: Int, of log: ChunkedLog) {
        (positions, parts) = (start..<log.end, log.parts(from: start))
        garbage.reserveCapacity(parts.count)
    }

    package func run() {
        for part in parts {
            var sum = Garbage()
            for change in part {
                written += .of(change.event, sub: change.sub)
                sum.add(change)
            }
            garbage.append(sum)
        }
    }
}
