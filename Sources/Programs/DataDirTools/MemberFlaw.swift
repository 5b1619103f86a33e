import Storage
import StorageIO

/// A way in which a member's intact files differ from what its cluster has committed.
package enum MemberFlaw: Sendable {
    case lacksEntries
    /// A log without its data dir, which alone tells why the log needs it.
    case needsMember
    case hasWrongKeys

    /// A sentence for the operator.
    package var note: String {
        switch self {
        case .lacksEntries:
            "the member's log has lost its last entries, so acknowledged writes may be missing"
        case .needsMember:
            "the log's member was fenced or had lost entries, so acknowledged writes may be missing"
        case .hasWrongKeys:
            "the member's keys differ from the other members', and are not repaired yet"
        }
    }
}

extension MemberFiles {
    /// Returns the flaws that the member has noted.
    ///
    /// - Parameter isTruncated: whether its log ends before its mark.
    func flaws(isTruncated: Bool = false, _ storage: some FileStorage) throws(DumpError)
        -> [MemberFlaw]
    {
        let notes = try notes(storage)
        if memberPath == nil, notes.contains(.rejoining) { return [.needsMember] }
        return (isTruncated || notes.contains(.rejoining) ? [.lacksEntries] : [])
            + (notes.contains(.stateIsVoid) ? [.hasWrongKeys] : [])
    }
}
