import TestSupport
import V3Model

/// Turns auth on in a new cluster, with a user whose role has the keys of the loads.
package enum AuthSetup {
    package static let user = "app:pw"
    package static let root = "root:pw"

    package static func enableV3(at member: Endpoint) throws(BenchError) {
        let client = try LoadClient(V3Servers([member.url]), links: [0])
        func change(_ method: LoadClient.Method, _ request: some WireMessage) throws(BenchError) {
            let _: HeaderResponse = try client.call(method, request)
        }
        for name in ["root", "app"] {
            try change(
                .userAdd, AuthUserAddRequest(name: name, password: "pw", options: UserAddOptions()))
            try change(.roleAdd, AuthRoleAddRequest(name: name))
            try change(.userGrantRole, AuthUserGrantRoleRequest(user: name, role: name))
        }
        let keys = Permission(
            permType: .readWrite, key: V3Workload.prefix, rangeEnd: V3Workload.prefixEnd)
        try change(.roleGrantPermission, AuthRoleGrantPermissionRequest(name: "app", perm: keys))
        try change(.authEnable, EmptyMessage())
    }

    /// Guests may read only `/ready`, whose response has the index that counts the writes.
    package static func enableV2(at member: Endpoint) throws(BenchError) {
        let keys = #"{"kv":{"read":["/bench*"],"write":["/bench*"]}}"#
        let changes: [(String, String?)] = [
            ("users/root", #"{"user":"root","password":"pw"}"#),
            ("roles/guest", #"{"role":"guest","permissions":{"kv":{"read":["/ready"]}}}"#),
            ("roles/app", #"{"role":"app","permissions":\#(keys)}"#),
            ("users/app", #"{"user":"app","password":"pw","roles":["app"]}"#),
            ("enable", nil),
        ]
        for (path, json) in changes {
            let response = try member.request("PUT", "/v2/auth/\(path)", json: json)
            guard response.status == 200 || response.status == 201 else {
                throw BenchError(
                    .program("PUT /v2/auth/\(path)", reason: response.statusLine),
                    advice: "The server says: \(response.text)")
            }
        }
    }
}
