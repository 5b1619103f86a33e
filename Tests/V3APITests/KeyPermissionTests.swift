import ProcessSupport
import Testing
import V3Model

@Suite struct KeyPermissionTests {
    @Test(arguments: ["1", "2"]) func readsAndWatchesNeedPermissions(threads: String) throws {
        let server = try KeysCluster(["--client-threads", threads])
        let keys = server.keys
        let revision = try keys.put("a")
        func auth(_ method: String, _ request: some WireMessage) throws {
            let _: HeaderResponse = try keys.grpc.call("/etcdserverpb.Auth/" + method, request)
        }
        for name in ["root", "reader"] {
            try auth("UserAdd", AuthUserAddRequest(name: name, password: "p"))
            try auth("RoleAdd", AuthRoleAddRequest(name: name))
            try auth("UserGrantRole", AuthUserGrantRoleRequest(user: name, role: name))
        }
        let permission = Permission(permType: .read, key: [97], rangeEnd: [98])
        try auth(
            "RoleGrantPermission", AuthRoleGrantPermissionRequest(name: "reader", perm: permission))
        try auth("AuthEnable", EmptyMessage())
        #expect(throws: V3Error.userNameEmpty) { try keys.range(RangeRequest(prefix: "a")) }
        let login: AuthenticateResponse = try keys.grpc.call(
            "/etcdserverpb.Auth/Authenticate", AuthenticateRequest(name: "reader", password: "p"))
        keys.grpc.metadata["token"] = login.token

        #expect(try keys.range(RangeRequest(prefix: "a")).count == 1)
        // The engine runs the first gets for a client thread, which runs the others itself.
        for _ in 0..<10 {
            #expect(throws: V3Error.permissionDenied) { try keys.range(RangeRequest(key: [98])) }
            let response = try keys.range(RangeRequest(key: [97]))
            #expect(response.kvs.map(\.name) == ["a"] && response.header.revision == revision)
        }
        #expect(throws: V3Error.emptyKey) { try keys.range(RangeRequest()) }
        let foreign = RangeRequest(prefix: "b", revision: 99)
        #expect(throws: V3Error.permissionDenied) { try keys.range(foreign) }
        #expect(throws: V3Error.permissionDenied) {
            try keys.txn(TxnRequest(failure: [.range(foreign)]))
        }
        #expect(throws: V3Error.permissionDenied) { try keys.put("a") }
        #expect(throws: V3Error.permissionDenied) { try keys.compact(1) }
        for path in [
            "/etcdserverpb.KV/RangeStream", "/v3electionpb.Election/Observe",
            "/v3electionpb.Election/Leader", "/v3lockpb.Lock/Lock",
        ] {
            // Each of these requests has its key or name as the first field.
            let refusal = #expect(throws: V3Error.self) {
                let _: EmptyMessage = try keys.grpc.call(path, LeaderRequest(name: [98]))
            }
            #expect(refusal?.message == V3Error.permissionDenied.message)
        }
        let watches = try keys.watches()
        #expect(
            try watches.create(WatchCreateRequest(key: [97], rangeEnd: [0])).cancelReason
                == "rpc error: code = PermissionDenied desc = etcdserver: permission denied")
        #expect(try !watches.create(WatchCreateRequest(prefix: "a")).canceled)
    }
}
