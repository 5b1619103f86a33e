import FoundationEssentials
import Glibc
import LoadGenerator
import TestSupport

/// What processes have used so far, from `/proc`. The difference of two is the use in between.
struct ProcessUsage: Sendable {
    /// By name of the thread. Threads that differ only in a number at the end count as one.
    var cpuByThread: [String: Nanoseconds] = [:]
    /// Includes the threads that have ended.
    var cpuSeconds = 0.0
    /// Bytes that were written to the disk.
    var writtenBytes = 0
    var residentBytes = 0

    init() {}

    /// - Parameter folder: if it is on a block device, written bytes are those of the device.
    ///   Linux charges a process for each piece of the cache that it changes, which can be a
    ///   hundred times what is written.
    init(_ processes: [Int32], folder: String? = nil) {
        for id in processes {
            let tasks = (try? FileManager.default.contentsOfDirectory(atPath: "/proc/\(id)/task"))
            for task in tasks ?? [] {
                let folder = "/proc/\(id)/task/\(task)"
                guard let name = FileText.read("\(folder)/comm"),
                    let times = FileText.read("\(folder)/schedstat"),
                    let cpu = times.split(separator: " ").first.flatMap({ Nanoseconds($0) })
                else { continue }
                cpuByThread[Self.group(name), default: 0] += cpu
            }
            cpuSeconds += Self.readCPUClock(of: id)
            writtenBytes += ProcessFiles.number("write_bytes", in: "io", of: id) ?? 0
            residentBytes += ProcessFiles.number("VmRSS", of: id) ?? 0
        }
        writtenBytes = folder.flatMap(Self.bytesWritten(toDeviceOf:)) ?? writtenBytes
    }

    private static func readCPUClock(of process: Int32) -> Double {
        var (clock, time) = (clockid_t(), timespec())
        guard clock_getcpuclockid(process, &clock) == 0 else { return 0 }
        clock_gettime(clock, &time)
        return Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
    }

    private static func bytesWritten(toDeviceOf folder: String) -> Int? {
        var status = stat()
        guard stat(folder, &status) == 0 else { return nil }
        return bytesWritten(to: status.st_dev, in: FileText.read("/proc/diskstats") ?? "")
    }

    /// Returns nil if the table does not have the device.
    ///
    ///     254 0 vda 90 0 720 11 60 0 4800 …
    ///     └─ major, minor            └─ 9: written sectors of 512 bytes
    static func bytesWritten(to device: dev_t, in table: String) -> Int? {
        let major: dev_t = (device >> 8) & 0xFFF
        let minor: dev_t = (device & 0xFF) | ((device >> 12) & 0xF_FF00)
        for line in table.split(separator: "\n") {
            let fields = line.split(separator: " ")
            guard fields.count > 9, dev_t(fields[0]) == major, dev_t(fields[1]) == minor
            else { continue }
            return Int(fields[9]).map { $0 * 512 }
        }
        return nil
    }

    /// CPU time and written bytes since `earlier`, and the memory that is resident now.
    func since(_ earlier: ProcessUsage) -> ProcessUsage {
        var used = self
        used.cpuSeconds -= earlier.cpuSeconds
        used.writtenBytes -= earlier.writtenBytes
        for (name, cpu) in earlier.cpuByThread {
            // The sum falls when a thread has ended.
            used.cpuByThread[name] = used.cpuByThread[name].map { $0 > cpu ? $0 - cpu : 0 }
        }
        return used
    }

    static func group(_ thread: String) -> String {
        var name = thread.split(whereSeparator: \.isNewline).first ?? ""
        while let last = name.last, last.isNumber || "-#:".contains(last) { name.removeLast() }
        return String(name)
    }

    /// The space that the files below `folder` take on the disk.
    static func diskBytes(_ folder: String) -> Int {
        let files = (try? FileManager.default.subpathsOfDirectory(atPath: folder)) ?? []
        return files.reduce(0) { sum, file in
            var status = stat()
            return lstat("\(folder)/\(file)", &status) == 0 ? sum + 512 * status.st_blocks : sum
        }
    }
}
