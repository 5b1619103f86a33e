internal import Cluster
internal import RaftModel
internal import V2Store

/// From 3.6 on etcd makes a new v2 store for each snapshot, with the members alone. Its indices
/// therefore differ from member to member. Writing its files again gives all members the same.
enum RenumberedStore {
    static let firstVersion = SemanticVersion(3, 6)

    /// Returns nil if the store has more than the cluster's files.
    static func make(from image: StoreImage) -> StoreImage? {
        let store = Store(options: StateOptions().v2)
        var (walk, names) = (image.walk(), [[UInt8]]())
        while let step = walk.next() {
            switch step {
            case .open(let node): names.append(node.withName { Array($0) })
            case .close: _ = names.popLast()
            case .file(let node):
                let name: [UInt8] = node.withName { Array($0) }
                let path = Array(([[]] + names + [name]).joined(separator: "/".utf8))
                guard path.starts(with: "\(StorePath.cluster)/".utf8) else { return nil }
                let value = node.withValue { Array($0) }
                // Only a snapshot has attributes for a member that has not published any.
                if value.elementsEqual("{}".utf8) { continue }
                Request(method: .put, path: path, value: value).withView { view in
                    _ = Command(view).flatMap { try? store.apply($0, now: 0) }
                }
            }
        }
        return store.image
    }
}
