import Foundation
import Platform
import ProcessSupport
import Storage
import StorageIO
import TestSupport

/// Damages copies of a data dir, one way each, and starts a member on each. It must come back with
/// all acknowledged writes, or say why it does not start.
package final class DamageTrials {
    package struct File: Equatable, Sendable {
        /// The path within the data dir.
        package var path: String
        package var size: Int
        /// The size up to the last byte that is not 0.
        package var bytesInUse: Int
        var changedAt: Int
    }

    package enum Outcome: Equatable, Sendable {
        /// All acknowledged writes are there.
        case recovered
        /// It did not start, for this reason.
        case refused(String)
        /// It serves, and acknowledged writes are missing or changed.
        case silentLoss(String)
        /// It crashed, or ended without a message.
        case crashed(String)
    }

    package struct Report: Sendable {
        package var recovered = 0
        package var refused = 0
        package var bad: [String] = []
        /// How often each reason occurred, without paths and numbers.
        package var reasons: [String: Int] = [:]

        package var summary: String {
            let table = reasons.sorted { ($1.value, $0.key) < ($0.value, $1.key) }
                .map { "  \($0.value) × \($0.key)" }
            let head =
                "\(recovered + refused + bad.count) damages: \(recovered) recovered in full, "
                + "\(refused) refused, \(bad.count) lost or crashed"
            return ([head, "reasons given:"] + table + bad).joined(separator: "\n")
        }
    }

    private let folder: TemporaryDirectory
    private let original: String
    private let setup: MemberSetup
    private var files: [File] = []
    /// All keys of the undamaged data dir.
    private var expected = ""

    /// Throws after the last trial if one has failed.
    package static func run(count: Int, seed: UInt64, say: (String) -> Void) throws -> Report {
        let trials = try DamageTrials()
        var random = SplitMix64(seed: seed, purpose: Chaos.Purpose.damages)
        try trials.fill(&random)
        var report = Report()
        for number in 1...max(1, count) {
            let damage = Damage.draw(trials.files, &random)
            let outcome = try trials.run(damage, &random)
            switch outcome {
            case .recovered: report.recovered += 1
            case .refused(let reason):
                report.refused += 1
                report.reasons[trials.general(reason), default: 0] += 1
            case .silentLoss(let what), .crashed(let what):
                report.bad.append("trial \(number), \(damage): \(what)")
                try FileManager.default.moveItem(
                    atPath: trials.folder.path("copy"), toPath: trials.folder.path("bad-\(number)"))
                say("trial \(number), \(damage): \(outcome)")
            }
            if number % 50 == 0 {
                say("\(number) damages: \(report.recovered) recovered, \(report.refused) refused")
            }
        }
        try trials.checkOriginals()
        guard report.bad.isEmpty else {
            trials.folder.isKept = true
            throw ChaosError("\(report.summary)\nthe dirs are kept in \(trials.folder.path)")
        }
        return report
    }

    private init() throws {
        folder = try TemporaryDirectory()
        original = folder.path("original")
        setup = try MemberSetup(in: folder)
    }

    private func start(_ dataDirectory: String) throws -> KvdProcess {
        try setup.start(adding: [
            "--data-dir", dataDirectory, "--heartbeat-interval", "10", "--election-timeout", "100",
            "--snapshot-count", "300", "--max-snapshots", "3", "--scrub-interval", "0",
            // Without a history, as past values would fill the snapshots.
            "--history-events", "20",
        ])
    }

    // MARK: The dir

    /// Fills a data dir with several segments and snapshots, and with keys that were changed,
    /// deleted and created again. Ends with `kill -9`.
    private func fill(_ random: inout SplitMix64) throws {
        let process = try start(original)
        try process.waitReady()
        let client = try HTTPConnection(port: setup.clientPort)
        func put(_ key: String, _ value: String) throws {
            let answer = try client.request("PUT", "/v2/keys\(key)", form: "value=\(value)")
            guard answer.status < 300 else { throw ChaosError("a write failed: \(answer.text)") }
        }
        // A few keys fill two segments of 64 MB. Most entries are small.
        let bulk = (0..<250_000).map { _ in String(random.below(16), radix: 16) }.joined()
        for n in 0..<1800 {
            try put("/kept/\(random.below(300))", "v\(n)-\(random.below(1 << 30))")
            if n % 3 == 0 { try put("/bulk/\(n % 5)", "\(n)\(bulk)") }
            if n % 7 == 0 {
                _ = try client.request("DELETE", "/v2/keys/kept/\(random.below(300))")
            }
        }
        expected = try shown(by: client)
        try waitForMark(client)
        process.stop(SIGKILL)
        files = try Self.list(original)
        guard files.count(where: { $0.path.hasSuffix(".wal") }) >= 2,
            files.contains(where: { $0.path.hasSuffix(".ksnap") })
        else { throw ChaosError("the dir is too simple: \(files.map(\.path))") }
    }

    /// The mark trails the log by a heartbeat. Until it has caught up, damage that erases the log's
    /// last markers leaves the same files as a write that the kill has torn.
    private func waitForMark(_ client: HTTPConnection) throws {
        let header = try client.request("GET", "/v2/keys/kept?quorum=true")["x-raft-index"]
        guard let applied = header.flatMap({ UInt64($0) }) else {
            throw ChaosError("a response has no X-Raft-Index")
        }
        try waitUntil("the mark reaches \(applied)") {
            let mark = try CommitMark.look(at: "\(original)/member/mark", storage: PosixStorage())
            return (mark?.values.commit ?? 0) >= applied
        }
    }

    /// All keys with their indices as one text, without those that a start writes.
    private func shown(by client: HTTPConnection) throws -> String {
        try ["kept", "bulk"].map { folder in
            let answer = try client.request(
                "GET", "/v2/keys/\(folder)?recursive=true&sorted=true&quorum=true")
            return "\(answer.status) \(answer.text)"
        }.joined(separator: "\n")
    }

    private static func list(_ path: String) throws -> [File] {
        guard let names = FileManager.default.enumerator(atPath: path) else {
            throw ChaosError("cannot list \(path)")
        }
        var files: [File] = []
        for case let name as String in names {
            guard let facts = facts("\(path)/\(name)"), facts.st_mode & S_IFMT == S_IFREG else {
                continue
            }
            let bytes = try Data(contentsOf: URL(fileURLWithPath: "\(path)/\(name)"))
            files.append(
                File(
                    path: name, size: bytes.count, bytesInUse: bytesInUse(bytes),
                    changedAt: facts.st_mtim.tv_sec &* 1_000_000_000 &+ facts.st_mtim.tv_nsec))
        }
        return files.sorted { $0.path < $1.path }
    }

    private static func facts(_ path: String) -> stat? {
        var facts = stat()
        return lstat(path, &facts) == 0 ? facts : nil
    }

    private static func bytesInUse(_ data: Data) -> Int {
        data.withUnsafeBytes { bytes in
            var end = bytes.count
            while end >= 8, bytes.loadUnaligned(fromByteOffset: end - 8, as: UInt64.self) == 0 {
                end -= 8
            }
            while end > 0, bytes[end - 1] == 0 { end -= 1 }
            return end
        }
    }

    // MARK: One trial

    private func run(_ damage: Damage, _ random: inout SplitMix64) throws -> Outcome {
        let copy = folder.path("copy")
        try? FileManager.default.removeItem(atPath: copy)
        try copyFiles(to: copy, damage)
        try damage.apply(to: copy, &random)
        let outcome = try check(try start(copy))
        // A second start must find the same.
        guard outcome == .recovered, random.chance(percent: 25) else { return outcome }
        return try check(try start(copy))
    }

    /// Files that a start only reads are hard links to the originals: see `checkOriginals`.
    private func copyFiles(to copy: String, _ damage: Damage) throws {
        let manager = FileManager.default
        for folder in ["", "member", "member/wal", "member/snap"] {
            try manager.createDirectory(
                atPath: "\(copy)/\(folder)", withIntermediateDirectories: true,
                attributes: [.posixPermissions: 0o700])
        }
        let lastSegment = files.last { $0.path.hasSuffix(".wal") }?.path
        // If the last segment is missing, a start extends the one before.
        let mayWriteAny = lastSegment.map { damage.concerns($0) } ?? true
        for file in files {
            let isSegment = file.path.hasSuffix(".wal") && file.path != lastSegment
            let isRead = file.path.hasSuffix(".ksnap") || (isSegment && !mayWriteAny)
            let (from, to) = ("\(original)/\(file.path)", "\(copy)/\(file.path)")
            if isRead, !damage.concerns(file.path) {
                try manager.linkItem(atPath: from, toPath: to)
            } else {
                try manager.copyItem(atPath: from, toPath: to)
            }
        }
    }

    /// Throws if a start has changed a closed file.
    private func checkOriginals() throws {
        let now = try? Self.list(original)
        guard now == files else {
            throw ChaosError("a start changed a closed file: \(files), now \(now ?? [])")
        }
    }

    private func check(_ process: KvdProcess) throws -> Outcome {
        defer {
            process.stop(SIGKILL)
        }
        var isServing = false
        try waitUntil("it serves or ends; its log:\n\(process.log)", within: Chaos.settlingTime) {
            guard process.isRunning else { return true }
            let answer = try? HTTPConnection(port: setup.clientPort).request(
                "PUT", "/v2/keys/_ready", form: "value=1")
            isServing = answer.map { $0.status < 300 } ?? false
            return isServing
        }
        guard isServing else { return check(end: process.wait(), process.log) }
        let found = try shown(by: try HTTPConnection(port: setup.clientPort))
        guard found != expected else { return .recovered }
        return .silentLoss("it serves \(found.utf8.count) bytes, and not what it had")
    }

    /// The message must name the problem and the file.
    private func check(end status: Int32, _ log: String) -> Outcome {
        let reasons = log.split(separator: "\n").filter { $0.contains(" C | ") }
        guard status == 1, let reason = reasons.last else {
            return .crashed("it ended with \(status): \(log.suffix(2000))")
        }
        guard reason.contains(folder.path("copy")), reason.utf8.count > 80 else {
            return .crashed("it says too little: \(reason)")
        }
        return .refused(String(reason))
    }

    /// A reason without paths, numbers and checksums, which differ between trials.
    private func general(_ reason: String) -> String {
        let text = reason.split(separator: "|", maxSplits: 1).last.map(String.init) ?? reason
        var general = ""
        var word = ""
        for character in text.replacingOccurrences(of: folder.path("copy"), with: "DIR") + " " {
            if character.isLetter || character.isNumber {
                word.append(character)
                continue
            }
            let isNumber = word.allSatisfy(\.isHexDigit) && (word.contains(where: \.isNumber))
            let isChecksum = word.utf8.count == 8 && word.allSatisfy(\.isHexDigit)
            general += isNumber || isChecksum ? "#" : word
            general.append(character)
            word = ""
        }
        return general.trimmingCharacters(in: .whitespaces)
    }
}
