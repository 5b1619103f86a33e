/// `--enable-grpc-gateway`. Unlike in etcd, a configuration file does not change its default.
enum GatewayFlag {
    static let definition = FlagDefinition(
        "enable-grpc-gateway", .boolean, default: "true", .etcd3, since: "3.4",
        "Serves the v3 API as JSON under /v3/ too. kvctl, KVClient and the page need it for v3.")
}
