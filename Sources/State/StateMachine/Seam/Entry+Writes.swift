internal import Cluster
internal import ProtoWire
package import RaftModel

extension Entry {
    /// Whether `member` must not answer a read without this entry once it has applied it. That
    /// holds for the v2 writes that it has acknowledged, and for all of v3, whose revision must not
    /// go back.
    package func isPromised(by member: MemberID) -> Bool {
        guard kind == .normal, !data.isEmpty else { return false }
        guard LogCommand(data) != .v3 else { return true }
        return data.withUnsafeBytes { bytes in
            guard let view = try? RequestView.decode(bytes) else { return false }
            let isWrite = view.method == .put || view.method == .post || view.method == .delete
            return isWrite && !view.path.isBelowClusterNamespace
                && RequestIDGenerator(member: member, unixMilliseconds: 0).mayHaveMade(view.id)
        }
    }
}
