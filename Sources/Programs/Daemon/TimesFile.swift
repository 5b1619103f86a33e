import Monitoring
import Platform
import StorageIO
import Synchronization

/// `member/times` keeps the `WriteTimes` across restarts. It is only a help for people, so it is
/// not synced, and a failure is ignored.
final class TimesFile: Sendable {
    private let path: String
    private let worker = SerialWorker(named: "kvd-times", .usual)
    /// The end of the records; nil if the file has to be written anew.
    private let end = Mutex<Int?>(nil)

    private static let bytesMax = 4 << 20

    init(memberPath: String) { path = "\(memberPath)/times" }

    func load() -> WriteTimes {
        let file = try? PosixStorage().open(path, for: .reading)
        let size = min(Self.bytesMax, (try? file?.sizeBytes()) ?? 0)
        return WriteTimes(records: (try? file?.read(count: size, at: 0)) ?? [])
    }

    /// Writes on another thread.
    func save(_ times: inout WriteTimes) {
        let (news, all) = (times.takeNewRecords(), times)
        guard !news.isEmpty else { return }
        worker.submit { [self] in end.withLock { end in end = try? write(news, at: end, of: all) } }
    }

    /// Blocks. Nothing is written afterwards.
    func finish(with times: WriteTimes) {
        worker.stop()
        _ = try? write([], at: nil, of: times)
    }

    /// Returns the new end.
    private func write(_ news: [UInt8], at end: Int?, of all: WriteTimes) throws -> Int {
        let storage = PosixStorage()
        if let end, end < 2 * all.recordsBytes + 64 << 10 {
            try storage.open(path, for: .updating).write(news, at: end)
            return end + news.count
        }
        let records = all.records
        try storage.open("\(path).tmp", for: .replacing).write(records, at: 0)
        try storage.rename("\(path).tmp", to: path)
        return records.count
    }
}
