internal import ClientPort
internal import GRPCServer
internal import StateMachine

/// etcd's service `Watch`.
final class WatchService: V3Service {
    private unowned let v3: V3Loop
    private let hub: WatchHub

    init(_ v3: V3Loop) {
        self.v3 = v3
        hub = WatchHub(v3.loop)
    }

    var methods: [String: Method] {
        [
            "/etcdserverpb.Watch/Watch": v3.streaming { [unowned v3, hub] in
                WatchStream($0, v3, hub)
            }
        ]
    }

    func deliver(_ changes: StateChanges) { hub.deliver(changes) }

    func tick(now: Int64) { hub.tick() }
}
