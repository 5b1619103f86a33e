import Cluster
import V2Store
package import RaftModel

/// A member's report of its store's hash, as an entry of the log.
///
/// It is a SYNC command of time 0, so nothing expires and etcd 2.3 members accept it. Its path is
/// `/hash/1/<member>`, where 1 is the version of the hash. `prevIndex` is the entry's index, and
/// the value is the hash in hex.
package struct HashReport: Equatable, Sendable {
    package var member: MemberID
    /// The entry after which the store had this hash.
    package var index: UInt64
    package var hash: UInt64

    package init(member: MemberID, index: UInt64, hash: UInt64) {
        (self.member, self.index, self.hash) = (member, index, hash)
    }

    /// Returns the report for index 0, by which a member that has started asks all members for
    /// their hashes after this entry. A kvd before 0.4 has no hash for that index, and ignores it.
    package static func inquiry(by member: MemberID, isFirstStart: Bool) -> HashReport {
        HashReport(member: member, index: 0, hash: isFirstStart ? 1 : 0)
    }

    package var isInquiry: Bool { index == 0 }
    package var isInquiryOfFirstStart: Bool { isInquiry && hash == 1 }

    private static let prefix = Array("/hash/\(ContentHash.version)/".utf8)

    /// Returns nil if the command is no report, or has another version of the hash.
    package init?(_ view: RequestView) {
        guard view.method == .sync, view.path.count > Self.prefix.count,
            view.path.prefix(Self.prefix.count).elementsEqual(Self.prefix),
            let member = MemberID(
                hex: String(decoding: view.path.dropFirst(Self.prefix.count), as: UTF8.self)),
            let hash = UInt64(String(decoding: view.value, as: UTF8.self), radix: 16)
        else { return nil }
        self.init(member: member, index: view.previousIndex, hash: hash)
    }

    /// The command, which has no id yet.
    var request: Request {
        var request = Request(method: .sync, path: Self.prefix + Array("\(member)".utf8))
        request.value = Array(String(hash, radix: 16).utf8)
        request.previousIndex = index
        return request
    }
}
