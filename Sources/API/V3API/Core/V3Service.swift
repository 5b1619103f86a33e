internal import GRPCServer
internal import StateMachine

/// One of etcd's services on one event loop. It refers to its `V3Loop` as `unowned`.
protocol V3Service: AnyObject {
    init(_ v3: V3Loop)

    /// By their paths, such as `/etcdserverpb.KV/Put`. Read once.
    var methods: [String: Method] { get }

    /// Takes the new versions of the history, after the answers of the same turn.
    func deliver(_ changes: StateChanges)

    /// Called ten times a second, with monotonic nanoseconds.
    func tick(now: Int64)
}

extension V3Service {
    func deliver(_ changes: StateChanges) {}
    func tick(now: Int64) {}
}
