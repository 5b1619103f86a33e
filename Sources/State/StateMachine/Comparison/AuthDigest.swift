internal import V3Store

/// The hash of a member's users and roles. kvds exchange it when no etcd is left to compare with.
package struct AuthDigest: Sendable {
    private let index: UInt64
    /// Rises with the auth revision. Switching auth on does not raise that revision.
    private let version: UInt64
    private let hash: UInt64

    package init(of state: MemberState) {
        let users = state.v3.users
        (index, hash) = (state.appliedIndex, users.contentHash)
        version = users.revision &* 2 &+ (users.isEnabled ? 1 : 0)
    }

    func contradicts(_ other: AuthDigest) -> Bool {
        hash != other.hash && (index == other.index || version == other.version)
    }

    /// `INDEX.VERSION.HASH`
    package var text: String { "\(index).\(version).\(hash)" }

    package init?(text: String) {
        let numbers = text.split(separator: ".").compactMap { UInt64($0) }
        guard numbers.count == 3 else { return nil }
        (index, version, hash) = (numbers[0], numbers[1], numbers[2])
    }
}
