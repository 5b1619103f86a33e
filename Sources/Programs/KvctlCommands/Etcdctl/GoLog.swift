import Glibc

/// Writes log lines in etcdctl's format, with the local time.
enum GoLog {
    static func print(_ text: String) {
        var now = timespec()
        clock_gettime(CLOCK_REALTIME, &now)
        var (seconds, local) = (now.tv_sec, tm())
        localtime_r(&seconds, &local)
        var buffer = [CChar](repeating: 0, count: 32)
        let count = strftime(&buffer, buffer.count, "%Y-%m-%d %H:%M:%S", &local)
        let time = buffer.withUnsafeBytes {
            String(decoding: $0.prefix(count), as: UTF8.self)
        }
        let fraction = String(now.tv_nsec / 1000 + 1_000_000).dropFirst()
        Console.error("\(time).\(fraction) I | \(text)")
    }
}
