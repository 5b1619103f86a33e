import FoundationEssentials
import Glibc
import LoadGenerator
import Platform

/// The machine that figures were taken on.
struct MachineFacts: Codable, Sendable, Equatable {
    var host: String
    var processor: String
    var coreCount: Int
    var memoryBytes: Int
    var kernel: String
    /// The file system of the data dirs, such as `ext4 on /dev/vda`.
    var disk: String
    /// The version of the kvd in `KVD_BIN`; nil if there is none.
    var kvdVersion: String?

    /// - Parameter folder: where the data dirs are.
    init(folder: String) {
        let lines = (FileText.read("/proc/cpuinfo") ?? "").split(separator: "\n")
        let model = lines.first { $0.hasPrefix("model name") }?.split(separator: ":").last
        processor = model.map { $0.split(separator: " ").joined(separator: " ") } ?? "unknown"
        coreCount = Processors.usableCount
        memoryBytes = Int(ProcessInfo.processInfo.physicalMemory)
        let release = FileText.read("/proc/sys/kernel/osrelease") ?? ""
        kernel = "Linux \(release.split(separator: "\n").first ?? "")"
        let name = FileText.read("/proc/sys/kernel/hostname") ?? ""
        host = name.split(separator: "\n").first.map(String.init) ?? "localhost"
        disk = Self.mount(of: folder, in: FileText.read("/proc/self/mountinfo") ?? "")
        kvdVersion = ProcessInfo.processInfo.environment["KVD_BIN"]
            .flatMap { try? Program.output(of: [$0, "--version"]) }
            .flatMap(ServerProgram.version(in:))
    }

    var text: String {
        let memory = decimals(Double(memoryBytes) / 1_073_741_824, 0)
        return "\(coreCount) × \(processor), \(memory) GiB, \(disk), \(kernel)"
    }

    /// The date, as `2026-12-19`.
    static var today: String { Date.now.formatted(.iso8601.year().month().day()) }

    /// Returns the line above a table that says where its figures come from.
    func origin(date: String = MachineFacts.today, command: String) -> String {
        let version = kvdVersion.map { "kvd \($0) and " } ?? ""
        return "Measured on \(date) with \(version)`\(command)`: \(text)."
    }

    /// Returns the file system and the device of the mount point that is the longest prefix.
    ///
    ///     36 35 98:0 /root /mount/point rw,noatime shared:1 - ext4 /dev/vda rw
    ///                      └─ 4                               └─ after the hyphen
    static func mount(of folder: String, in table: String) -> String {
        var best = (length: -1, text: "unknown file system")
        for line in table.split(separator: "\n") {
            let fields = line.split(separator: " ")
            guard fields.count > 4, let hyphen = fields.firstIndex(of: "-"),
                hyphen + 2 < fields.count
            else { continue }
            let point = fields[4]
            let isAbove = point == "/" || folder == point || folder.hasPrefix("\(point)/")
            // A later mount at the same point hides the earlier one.
            if isAbove, point.count >= best.length {
                best = (point.count, "\(fields[hyphen + 1]) on \(fields[hyphen + 2])")
            }
        }
        return best.text
    }
}
