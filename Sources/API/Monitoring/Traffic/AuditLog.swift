import Glibc
import Logging
import Platform
import TextFormats

/// A change that a client has asked for, or a call that was refused. It has no place for a value or
/// a password.
package struct AuditRecord: Sendable {
    package let api: Int
    package var user: String?
    package var commonName: String?
    package let address: String
    package var action: String
    package var key: [UInt8]?
    /// The end of a range of v3.
    package var rangeEnd: [UInt8] = []
    /// The user, role, lease or path that a call without a key concerns.
    package var target: String?
    /// The id of the member that a call concerns, and the URLs of a new or changed one.
    package var member: String?
    package var peerURLs: [String] = []
    /// The revision of v3 or the index of v2 after the change.
    package var number: UInt64?
    /// The number of keys that a deletion of v3 has removed.
    package var deleted: Int64?
    /// Whether text is missing, or further records of the same call.
    package var isCut = false

    package init(api: Int, user: String?, commonName: String?, address: String, action: String) {
        (self.api, self.user, self.commonName) = (api, user, commonName)
        (self.address, self.action) = (address, action)
    }

    /// Cuts the text of a caller that may have no rights.
    package mutating func cut() {
        let bytesMax = 1024
        let sizes = [key?.count, rangeEnd.count, target?.utf8.count]
        if sizes.contains(where: { $0 ?? 0 > bytesMax }) { isCut = true }
        key = key.map { Array($0.prefix(bytesMax)) }
        (rangeEnd, target) = (Array(rangeEnd.prefix(bytesMax)), target?.cut(toBytes: bytesMax))
    }

    fileprivate func line(result: String) -> [UInt8] {
        var line = JSONObject()
        func add(_ name: String, _ bytes: [UInt8]) {
            if let text = String(validating: bytes, as: UTF8.self) {
                return line.string(name, text)
            }
            line.string(
                "\(name)Hex", bytes.map { String(0x100 + Int($0), radix: 16).dropFirst() }.joined())
        }
        line.string("time", CivilTime.now.rfc3339)
        line.number("api", api)
        if let user, !user.isEmpty { line.string("user", user) }
        if let commonName { line.string("certificate", commonName) }
        line.string("address", address)
        line.string("action", action)
        if let key { add("key", key) }
        if !rangeEnd.isEmpty { add("rangeEnd", rangeEnd) }
        if let target { line.string("target", target) }
        if let member { line.string("member", member) }
        if !peerURLs.isEmpty { line.strings("peerURLs", peerURLs) }
        if let deleted { line.number("deleted", deleted) }
        if let number { line.number(api == 3 ? "revision" : "index", number) }
        if isCut { line.flag("cut", true) }
        line.string("result", result)
        return line.bytes + [UInt8(ascii: "\n")]
    }
}

/// `--audit-log`: a line of JSON for each record. A thread of its own writes the file, so a slow or
/// full disk stops no client. Lines are dropped and counted when too many wait.
package final class AuditLog: Sendable {
    private struct State {
        var waiting: [UInt8] = []
        /// The size of the lines that the thread has taken and not written.
        var takenBytes = 0
        var droppedCount: UInt64 = 0
        var droppedAt = Int64.min / 2
        var failure: String?
    }

    private let path: String
    private let state = SleepingLock(State())

    private static let waitingBytesMax = 16 << 20

    package init(_ path: String) {
        self.path = path
        WorkerThread(named: "kvd-audit") { [self] in run() }.detach()
    }

    /// - Parameter result: `ok`, `refused`, or the error that the client has got.
    package func write(_ record: AuditRecord, result: String) {
        var record = record
        if result == "refused" { record.cut() }
        let line = record.line(result: result)
        state.withLockAndWake { state in
            guard state.waiting.count + state.takenBytes < Self.waitingBytesMax else {
                state.droppedCount += 1
                state.droppedAt = MachineClock.monotonicNanoseconds
                return
            }
            state.waiting += line
        }
    }

    /// Waits up to two seconds until all lines are in the file.
    package func flush() {
        for _ in 0..<400 {
            if state.withLock({ $0.waiting.count + $0.takenBytes == 0 || $0.failure != nil }) {
                return
            }
            MachineClock.sleep(nanoseconds: 5_000_000)
        }
    }

    package var droppedCount: UInt64 { state.withLock { $0.droppedCount } }

    package var problem: Problem? {
        let (failure, droppedAt) = state.withLock { ($0.failure, $0.droppedAt) }
        let hasDropped = MachineClock.monotonicNanoseconds - droppedAt < 60_000_000_000
        guard failure != nil || hasDropped else { return nil }
        return Problem(
            "audit-log",
            "the audit log \(hasDropped ? "has lost lines" : "cannot be written"): "
                + (failure ?? "its disk is too slow"),
            help: "check the disk and the permissions of --audit-log. Writes continue")
    }

    private func run() {
        while true {
            var lines: ArraySlice<UInt8> = state.wait(upTo: nil, orElse: []) { state in
                guard !state.waiting.isEmpty else { return nil }
                state.takenBytes = state.waiting.count
                return exchange(&state.waiting, with: [])[...]
            }
            while let failure = append(&lines) {
                let last = state.withLock { exchange(&$0.failure, with: failure) }
                if last == nil { Logger(label: "audit").error("\(path): \(failure)") }
                MachineClock.sleep(nanoseconds: 1_000_000_000)
            }
            state.withLock { ($0.takenBytes, $0.failure) = (0, nil) }
            // Lines gather meanwhile, and wake no thread.
            MachineClock.sleep(nanoseconds: 50_000_000)
        }
    }

    /// Opens the file each time, so it can be rotated by renaming. Returns why bytes are left.
    private func append(_ lines: inout ArraySlice<UInt8>) -> String? {
        let file = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NOCTTY, 0o600)
        guard file >= 0 else { return String(cString: strerror(errno)) }
        defer { close(file) }
        let all = lines
        while !lines.isEmpty {
            let count = lines.withUnsafeBytes { Glibc.write(file, $0.baseAddress, $0.count) }
            guard count > 0 || errno == EINTR else {
                let reason = String(cString: strerror(errno))
                // The rest of a line would begin the next file, or be missing after a restart.
                let start =
                    all[..<lines.startIndex].lastIndex(of: 0x0a).map { $0 + 1 } ?? all.startIndex
                let end = lseek(file, 0, SEEK_CUR) - (lines.startIndex - start)
                if start < lines.startIndex, end >= 0, ftruncate(file, end) == 0 {
                    lines = all[start...]
                }
                return reason
            }
            lines = lines.dropFirst(max(0, count))
        }
        return nil
    }
}
