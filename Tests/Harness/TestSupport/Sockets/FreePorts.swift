import Foundation
import Synchronization

/// Finds free ports.
///
/// They are below the range for outgoing connections, so that a killed member finds its port free
/// again. They are above 20999, as recordings add this to members' URLs, which are sorted.
package enum FreePorts {
    /// Ports that this process has used.
    private static let taken = Mutex<Set<Int>>([])

    /// Finds `count` different free ports, and releases them.
    package static func take(_ count: Int) throws -> [Int] {
        let range = 21_000..<max(31_000, firstOfConnections)
        var ports: [Int] = []
        // Gives up after many attempts, if nearly all ports are taken.
        for _ in 0..<10_000 where ports.count < count {
            let port = Int.random(in: range)
            if reserve(port) { ports.append(port) }
        }
        guard ports.count == count else { throw SocketError(call: "bind", code: EADDRINUSE) }
        return ports
    }

    /// Keeps other tests from getting a port. Returns false if it is in use or reserved.
    package static func reserve(_ port: Int) -> Bool {
        taken.withLock { $0.insert(port).inserted } && lock(port) && Socket.isFree(port)
    }

    private static let firstOfConnections: Int = {
        let text = try? String(
            contentsOfFile: "/proc/sys/net/ipv4/ip_local_port_range", encoding: .utf8)
        return text?.split(whereSeparator: \.isWhitespace).first.flatMap { Int($0) } ?? 32_768
    }()

    /// Reserves a port among the test processes of this machine, until this process ends: a lock on
    /// one byte of a shared file.
    private static func lock(_ port: Int) -> Bool {
        var lock = flock()
        (lock.l_type, lock.l_start, lock.l_len) = (Int16(F_WRLCK), port, 1)
        // Another user's file may not be writable. Then no port is reserved.
        return lockFile < 0 || fcntl(lockFile, F_SETLK, &lock) == 0
    }

    private static let lockFile = open("/tmp/kvd-test-ports", O_RDWR | O_CREAT | O_CLOEXEC, 0o666)
}
