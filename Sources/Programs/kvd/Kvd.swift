import Daemon

/// The server's program. All of it is in `Daemon`, where tests can import it.
@main
enum Kvd {
    static func main() { Daemon.main() }
}
