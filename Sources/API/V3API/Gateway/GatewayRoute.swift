package import V3Model

/// A path of the gateway, and the gRPC method behind it.
package struct GatewayRoute: Sendable {
    struct Traits: OptionSet {
        let rawValue: UInt8

        /// Each object of the body is a request.
        static let manyRequests = Traits(rawValue: 1)
        /// Each answer is a line, `{"result":…}`.
        static let manyAnswers = Traits(rawValue: 2)
        /// The call may wait without end.
        static let endless = Traits(rawValue: 4)
    }

    /// Such as `/etcdserverpb.KV/Put`.
    package let method: String
    package let request: JSONSchema
    package let response: JSONSchema
    let traits: Traits

    /// The routes by their paths below `/v3/`.
    package static let all: [String: GatewayRoute] = {
        var routes: [String: GatewayRoute] = [:]
        var service = ""
        func add(
            _ path: String, _ method: String, _ request: any WireMessage.Type,
            _ response: any WireMessage.Type, _ traits: Traits = []
        ) {
            routes[path] = GatewayRoute(
                method: "/\(service)/\(method)", request: JSONSchema(request),
                response: JSONSchema(response), traits: traits)
        }

        service = "etcdserverpb.KV"
        add("kv/range", "Range", RangeRequest.self, RangeResponse.self)
        add("kv/put", "Put", PutRequest.self, PutResponse.self)
        add("kv/deleterange", "DeleteRange", DeleteRangeRequest.self, DeleteRangeResponse.self)
        add("kv/txn", "Txn", TxnRequest.self, TxnResponse.self)
        add("kv/compaction", "Compact", CompactionRequest.self, CompactionResponse.self)

        service = "etcdserverpb.Watch"
        add(
            "watch", "Watch", WatchRequest.self, WatchResponse.self,
            [.manyRequests, .manyAnswers, .endless])

        service = "etcdserverpb.Lease"
        add("lease/grant", "LeaseGrant", LeaseGrantRequest.self, LeaseGrantResponse.self)
        add("lease/revoke", "LeaseRevoke", LeaseRevokeRequest.self, LeaseRevokeResponse.self)
        add(
            "lease/keepalive", "LeaseKeepAlive", LeaseKeepAliveRequest.self,
            LeaseKeepAliveResponse.self, [.manyRequests, .manyAnswers])
        add(
            "lease/timetolive", "LeaseTimeToLive", LeaseTimeToLiveRequest.self,
            LeaseTimeToLiveResponse.self)
        add("lease/leases", "LeaseLeases", LeaseLeasesRequest.self, LeaseLeasesResponse.self)

        service = "etcdserverpb.Cluster"
        add("cluster/member/add", "MemberAdd", MemberAddRequest.self, MemberAddResponse.self)
        add(
            "cluster/member/remove", "MemberRemove", MemberRemoveRequest.self,
            MemberRemoveResponse.self)
        add(
            "cluster/member/update", "MemberUpdate", MemberUpdateRequest.self,
            MemberUpdateResponse.self)
        add("cluster/member/list", "MemberList", MemberListRequest.self, MemberListResponse.self)
        add(
            "cluster/member/promote", "MemberPromote", MemberPromoteRequest.self,
            MemberPromoteResponse.self)

        service = "etcdserverpb.Maintenance"
        add("maintenance/alarm", "Alarm", AlarmRequest.self, AlarmResponse.self)
        add("maintenance/status", "Status", StatusRequest.self, StatusResponse.self)
        add("maintenance/defragment", "Defragment", DefragmentRequest.self, DefragmentResponse.self)
        add("maintenance/hash", "Hash", HashRequest.self, HashResponse.self)
        add("maintenance/hashkv", "HashKV", HashKVRequest.self, HashKVResponse.self)
        add(
            "maintenance/snapshot", "Snapshot", SnapshotRequest.self, SnapshotResponse.self,
            .manyAnswers)
        add("maintenance/downgrade", "Downgrade", DowngradeRequest.self, DowngradeResponse.self)
        add(
            "maintenance/transfer-leadership", "MoveLeader", MoveLeaderRequest.self,
            MoveLeaderResponse.self)

        service = "etcdserverpb.Auth"
        add("auth/enable", "AuthEnable", AuthEnableRequest.self, AuthEnableResponse.self)
        add("auth/disable", "AuthDisable", AuthDisableRequest.self, AuthDisableResponse.self)
        add("auth/status", "AuthStatus", AuthStatusRequest.self, AuthStatusResponse.self)
        add(
            "auth/authenticate", "Authenticate", AuthenticateRequest.self, AuthenticateResponse.self
        )
        add("auth/user/add", "UserAdd", AuthUserAddRequest.self, AuthUserAddResponse.self)
        add("auth/user/get", "UserGet", AuthUserGetRequest.self, AuthUserGetResponse.self)
        add("auth/user/list", "UserList", AuthUserListRequest.self, AuthUserListResponse.self)
        add(
            "auth/user/delete", "UserDelete", AuthUserDeleteRequest.self,
            AuthUserDeleteResponse.self)
        add(
            "auth/user/changepw", "UserChangePassword", AuthUserChangePasswordRequest.self,
            AuthUserChangePasswordResponse.self)
        add(
            "auth/user/grant", "UserGrantRole", AuthUserGrantRoleRequest.self,
            AuthUserGrantRoleResponse.self)
        add(
            "auth/user/revoke", "UserRevokeRole", AuthUserRevokeRoleRequest.self,
            AuthUserRevokeRoleResponse.self)
        add("auth/role/add", "RoleAdd", AuthRoleAddRequest.self, AuthRoleAddResponse.self)
        add("auth/role/get", "RoleGet", AuthRoleGetRequest.self, AuthRoleGetResponse.self)
        add("auth/role/list", "RoleList", AuthRoleListRequest.self, AuthRoleListResponse.self)
        add(
            "auth/role/delete", "RoleDelete", AuthRoleDeleteRequest.self,
            AuthRoleDeleteResponse.self)
        add(
            "auth/role/grant", "RoleGrantPermission", AuthRoleGrantPermissionRequest.self,
            AuthRoleGrantPermissionResponse.self)
        add(
            "auth/role/revoke", "RoleRevokePermission", AuthRoleRevokePermissionRequest.self,
            AuthRoleRevokePermissionResponse.self)

        service = "v3lockpb.Lock"
        add("lock/lock", "Lock", LockRequest.self, LockResponse.self, .endless)
        add("lock/unlock", "Unlock", UnlockRequest.self, UnlockResponse.self)

        service = "v3electionpb.Election"
        add("election/campaign", "Campaign", CampaignRequest.self, CampaignResponse.self, .endless)
        add("election/proclaim", "Proclaim", ProclaimRequest.self, ProclaimResponse.self)
        add("election/leader", "Leader", LeaderRequest.self, LeaderResponse.self)
        add(
            "election/observe", "Observe", LeaderRequest.self, LeaderResponse.self,
            [.manyAnswers, .endless])
        add("election/resign", "Resign", ResignRequest.self, ResignResponse.self)

        service = "kvd.Cluster"
        add("kvd/adopt", "Adopt", EmptyMessage.self, HeaderResponse.self)

        for path in ["lease/revoke", "lease/timetolive", "lease/leases"] {
            routes["kv/" + path] = routes[path]
        }
        return routes
    }()
}
