import StateRecovery
import V2Store
import RaftModel
import StateMachine
import Storage
package import StorageIO

/// The state that a start would load from a member's files. Changes nothing and takes no lock.
package struct StartPreview {
    private let source: StateSource
    /// The index that the member had applied, if the log ends before it.
    package let lostIndex: UInt64?

    /// Throws if the snapshots and the log do not add up to a state.
    package init(
        _ dataDirectory: String, walPath: String, storage: some FileStorage
    ) throws(DumpError) {
        let files = MemberFiles(memberPath: "\(dataDirectory)/member", walPath: walPath)
        // Before the log, which then contains what a running server has applied.
        let mark = try files.mark(storage)
        source = try StateSource.load(files, until: .end, isStrict: true, storage, Progress(nil))
        let lastIndex = source.tail.last?.index ?? source.state.appliedIndex
        lostIndex = mark?.lostIndex(of: source.metadata.memberID, logEndingAt: lastIndex)
    }

    /// Whether clients have left keys or users by the v2 API.
    package var hasV2Data: Bool {
        ["/1", "/2"].contains { isUsed(Array($0.utf8)) }
    }

    private func isUsed(_ namespace: [UInt8]) -> Bool {
        let tree = source.state.v2Store.tree
        let hasChildren = withExtendedLifetime(tree) {
            let node = namespace.withUnsafeBytes { try? tree.node(at: $0) }
            var children = node?.walk(isRecursive: false, skipsHidden: false)
            return children?.next() != nil
        }
        // The log's commit index lags behind the answers to clients.
        return hasChildren
            || source.tail.contains { entry in
                let request = entry.kind == .normal ? try? Request.decode(entry.data) : nil
                return request?.method == .put && request?.path.starts(with: namespace) == true
            }
    }
}
