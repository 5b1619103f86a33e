extension KVClient {
    /// The v3 API, with this client's endpoints, certificates and credentials.
    public var v3: V3 { V3(client: self) }

    /// The calls of the v3 API of kvd, and of etcd 3.4 or later.
    ///
    /// Its keys, users and roles are apart from those of the v2 API. It speaks JSON over HTTP/1.1,
    /// so the server must not have `--enable-grpc-gateway=false`.
    public struct V3: Sendable {
        package let client: KVClient
    }
}
