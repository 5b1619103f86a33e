internal import StateMachine
internal import MemberEngine
internal import V2Store

/// The progress of a token's cluster, from this member's store.
struct TokenState: Equatable {
    /// nil if the size key is no number.
    var size: Int?
    /// The registered values, in the order of registration.
    var members: [String]
    /// In Unix nanoseconds, or nil if the token does not expire.
    var expiration: Int64?

    var isComplete: Bool { size.map { members.count >= $0 } ?? false }

    /// Returns nil if there is no such token.
    init?(_ token: String, _ engine: Engine) {
        let path = "\(Discovery.registryPath)/\(token)"
        guard let directory = Self.node(path, engine), directory.isDirectory,
            let size = Self.node("\(path)/_config/size", engine)
        else { return nil }
        self.size = Int(size.text)
        var found: [(created: UInt64, value: String)] = []
        var walk = directory.walk(isRecursive: false, skipsHidden: true)
        while let step = walk.next() {
            guard case .file(let node) = step else { continue }
            found.append((node.createdIndex, node.text))
        }
        members = found.sorted { $0.created < $1.created }.map(\.value)
        // Data dirs from etcd may contain any time.
        expiration = directory.expiration == 0 ? nil : max(0, directory.expiration)
    }

    private static func node(_ key: String, _ engine: Engine) -> Node? {
        var path = "/1" + key
        return path.withUTF8 { try? engine.state.v2Store.tree.node(at: UnsafeRawBufferPointer($0)) }
    }
}

extension Node {
    /// Only the beginning, because each registration copies all values of its token.
    fileprivate var text: String { withValue { String(decoding: $0.prefix(1024), as: UTF8.self) } }
}
