import KvctlCommands

/// `kvctl`, and etcdctl 2.3.8 or 3.5 when it is called `etcdctl`.
@main
enum Kvctl {
    static func main() async { await KvctlCommands.main() }
}
