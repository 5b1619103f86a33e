import FoundationEssentials

/// The files in `/proc` about one process.
package enum ProcessFiles {
    /// Returns the number of a line such as `Threads: 4`, in bytes if it has the unit `kB`. Returns
    /// nil if there is no such line or process.
    package static func number(_ name: String, in file: String = "status", of process: Int32)
        -> Int?
    {
        let text = (try? String(contentsOfFile: "/proc/\(process)/\(file)", encoding: .utf8)) ?? ""
        let line = text.split(separator: "\n").first { $0.hasPrefix("\(name):") } ?? ""
        let words = line.split(whereSeparator: \.isWhitespace).dropFirst()
        return words.first.flatMap { Int($0) }.map { words.last == "kB" ? $0 * 1024 : $0 }
    }
}
