import ArgumentParser
import DataDirTools
import KVClient
import StorageIO
import TextFormats

extension Kvctl {
    struct History: GroupedKeyCommand {
        static let configuration = CommandConfiguration(
            abstract: "List a key's versions and their times, even if it was deleted.",
            discussion: """
                The newest is last. The history goes back to the last compaction in v3, and as far \
                as --history-events in v2. A time with < is only an upper bound.
                """)
        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var arguments: KeyArguments
        @Flag(name: .shortAndLong, help: "Print whole values instead of their first line.")
        var values = false
        @OptionGroup var display: ValueOptions

        private struct Line: Encodable {
            var action: String
            var revision, index: UInt64?
            var time, earliest, value, valueBase64: String?
        }

        func run() async throws {
            guard !key.isEmpty else { throw CommandError.usage("the key is empty") }
            let clock = WriteClock(client: try connection.client(), isV3: connection.isV3)
            let history =
                clock.isV3
                ? try await KeyHistory(v3: ByteString(key), clock.client.v3)
                : try await KeyHistory(v2: key, clock.client)
            if let first = history.firstKnown {
                Console.note("kvctl: the history begins at \(clock.unit) \(first).")
            }
            guard !history.changes.isEmpty else { throw KeyNotFound(key: ByteString(key)) }
            let spans = try await clock.spans(of: history.changes.map(\.number))
            var table = Table(clock.unit.uppercased(), "TIME", "ACTION", "VALUE")
            for change in history.changes {
                let span = spans[change.number]
                let (number, time) = ("\(change.number)", span?.text ?? "-")
                if connection.output == .json {
                    try JSONOutput.show(line(change, span))
                } else if values || display.decode || display.showSecrets {
                    Console.print("# \(clock.unit) \(number), \(time), \(change.action)")
                    if let value = change.value {
                        display.print(value)
                    }
                } else {
                    table.add(number, time, change.action, change.value.map(Self.preview) ?? "-")
                }
            }
            if !table.isEmpty { table.show() }
        }

        private func line(_ change: KeyHistory.Change, _ span: KVClient.WriteSpan?) -> Line {
            func text(_ milliseconds: Int64?) -> String? {
                guard let milliseconds, (1..<9_000_000_000_000).contains(milliseconds) else {
                    return nil
                }
                return CivilTime(unixNanoseconds: milliseconds * 1_000_000).rfc3339
            }
            var line = Line(action: change.action, time: text(span?.to), earliest: text(span?.from))
            if connection.isV3 { line.revision = change.number } else { line.index = change.number }
            if let value = change.value { (line.value, line.valueBase64) = value.jsonFields }
            return line
        }

        private static func preview(_ value: ByteString) -> String {
            if let object = KubernetesValue(value.bytes) { return object.summary }
            guard let text = value.text else { return "(\(value.bytes.count) bytes)" }
            let first = text.prefix { !$0.isNewline }.prefix(60)
            return first + (first.utf8.count < value.bytes.count ? "…" : "")
        }
    }

    struct Undo: KeyCommand {
        static let configuration = CommandConfiguration(
            abstract: "Restore the earlier values of a key, or of all keys in a directory.",
            discussion: """
                It shows its plan and asks for confirmation. A key that changes in the meantime is \
                not overwritten, and the exit code is then 1. Keys created since are kept, and \
                keys whose lease or TTL has ended are skipped. A key whose lease still exists is \
                attached to it again.
                """)
        @OptionGroup var connection: ConnectionOptions
        @Argument(help: "The key or the directory.", completion: KeyCompletion.kind)
        var key: String
        @Option(
            help: ArgumentHelp(
                "'10 minutes ago', a date with a time, or a v3 revision or v2 index.",
                valueName: "point"))
        var to: String?
        @Option(
            help: ArgumentHelp(
                "Read the values from a data dir, an archive or a backup instead of the cluster's "
                    + "history. Without --to, its latest values are used.", valueName: "path"),
            completion: .file())
        var from: String?
        @Option(help: "For --from: where the log is, if --wal-dir put it elsewhere.")
        var walDir: String?
        @Flag(help: "For --from: accept another cluster, or writes that a restore has discarded.")
        var otherHistory = false
        @Flag(help: "In v3: match all keys with this prefix, not only a directory.")
        var prefix = false
        @Flag(help: "Delete the keys created since that point.")
        var prune = false
        @Option(
            help: ArgumentHelp(
                "Also restore keys whose lease or TTL has ended, with this TTL.",
                valueName: "seconds"))
        var revive: Int64?
        @OptionGroup var confirmation: Confirmation

        private static let shownStepsMax = 40

        private struct Line: Encodable {
            var action: UndoPlan.Action
            var key, keyBase64: String?
        }

        func validate() throws {
            guard to != nil || from != nil else { throw ValidationError("Give --to or --from.") }
            guard revive ?? 1 > 0 else { throw ValidationError("--revive must be at least 1.") }
            // An unset variable in a script must not select the whole store.
            guard !key.isEmpty || prefix else {
                throw ValidationError("The key is empty. Use /, or in v3 --prefix, for all keys.")
            }
        }

        func run() async throws {
            let clock = WriteClock(client: try connection.client(), isV3: connection.isV3)
            let point = try point()
            let target = try target(clock.client)
            let lineage = from == nil || otherHistory ? nil : try await Lineage.ask(clock.client)
            let stored = try from.map { try read(from: $0, at: point, of: lineage, target) }
            // The present is read last, so that it is not older than the point.
            let numbers = stored == nil ? try await numbers(of: point, clock) : 0...0
            let present = try await target.present(knowing: stored)
            guard numbers.lowerBound <= present.number else {
                throw CommandError("the store is only at \(clock.unit) \(present.number).")
            }
            let past =
                if let stored { stored } else {
                    try await read(numbers, of: target, present)
                }
            for note in past.notes { Console.note("kvctl: \(note)") }
            guard !past.keys.isEmpty || !present.keys.isEmpty else {
                throw CommandError(
                    "no key matches \(key), now or at \(clock.unit) \(past.number). \(scope)")
            }
            let plan = UndoPlan(
                past: past, present: present, ended: try await target.ended(among: past),
                prunes: prune, revives: revive != nil)
            try show(plan, "\(clock.unit) \(past.number)")
            for miss in plan.unknown.prefix(Self.shownStepsMax) {
                Console.note("kvctl: \(miss.text)")
            }
            if plan.writes.isEmpty, !plan.unknown.isEmpty { throw Exit(1) }
            if plan.writes.isEmpty { return Console.note("kvctl: \(scope)") }
            for text in plan.obstacles.prefix(Self.shownStepsMax) { Console.note("kvctl: \(text)") }
            guard plan.obstacles.isEmpty else { throw CommandError("nothing is changed.") }
            guard try confirmation.ask("Make these changes?") else { return }
            // This comes first, so that it is also there after an interruption.
            say("To take this back: \(command(backTo: present.number))")
            // A relative time moves on, and could reach the damage.
            if to?.contains("ago") == true {
                let words = command(readingFrom: from, to: "\(past.number)")
                Console.note("kvctl: to repeat this after an interruption: \(Self.line(words))")
            }
            let missed = try await target.write(plan.writes, ttl: revive)
            say("Changed \(plan.writes.count - missed.count) of \(plan.writes.count).")
            for miss in missed { Console.note("kvctl: \(miss.text)") }
            if !missed.isEmpty || !plan.unknown.isEmpty { throw Exit(1) }
        }

        private func target(_ client: KVClient) throws -> any UndoTarget {
            guard connection.isV3 else {
                if prefix { throw CommandError.usage("only v3 has --prefix. Add --api 3.") }
                return V2UndoTarget(client, directory: key)
            }
            let name = ByteString(key)
            return V3UndoTarget(
                client: client.v3, directory: name,
                prefix: prefix ? name : V3KeySpace.prefix(of: name))
        }

        /// Says which keys were compared, and how to reach the others.
        private var scope: String {
            guard connection.isV3 else {
                return "This covers v2, except names below it that begin with _. --api 3 looks in "
                    + "v3."
            }
            let below = V3KeySpace.prefix(of: ByteString(key))
            guard !prefix, below != ByteString(key) else {
                return "This covers v3. --api 2 looks in v2."
            }
            return "This covers the v3 keys \(key) and \(below)*. --prefix matches \(key)*, and "
                + "--api 2 looks in v2."
        }

        private func command(backTo number: UInt64) -> String {
            Self.line(command(["--to", "\(number)", "--prune"]))
        }

        private static func line(_ words: [String]) -> String {
            words.map(ByteText.shellWord).joined(separator: " ")
        }

        /// This command without `--yes`.
        private func command(readingFrom path: String?, to: String?) -> [String] {
            var options = path.map { ["--from", $0] } ?? []
            if let walDir { options += ["--wal-dir", walDir] }
            if let to { options += ["--to", to] }
            if let revive { options += ["--revive", "\(revive)"] }
            if prune { options.append("--prune") }
            if otherHistory { options.append("--other-history") }
            return command(options)
        }

        /// Returns the words of an undo of the same keys. They have no password.
        private func command(_ own: [String]) -> [String] {
            var options = ["--api", connection.isV3 ? "3" : "2"] + own
            if prefix { options.append("--prefix") }
            if connection.givenEndpoints != nil {
                options += ["-e", connection.anonymous.endpoints.joined(separator: ",")]
            }
            options += connection.accessWords
            let words = key.hasPrefix("-") ? options + ["--", key] : [key] + options
            return ["kvctl", "undo"] + words
        }

        private func point() throws -> RestorePoint {
            guard let to else { return .end }
            if let number = Int64(to), number > 0 {
                return connection.isV3 ? .revision(number) : .storeIndex(UInt64(number))
            }
            guard let time = RestorePoint.moment(to, now: Console.unixNanoseconds) else {
                throw CommandError.usage(
                    "--to \(to) is invalid. Specify '10 minutes ago', 2026-11-27T10:00:00Z, or a "
                        + "number that kvctl history shows.")
            }
            let text = RestorePoint.seconds(time)
            // The margin is for a time from a member whose clock is ahead.
            guard time < Console.unixNanoseconds + 60_000_000_000 else {
                throw CommandError("--to \(to) is in the future: \(text). Check its time zone.")
            }
            if !to.hasSuffix("Z") { Console.note("kvctl: \(to) is \(text).") }
            return .time(time)
        }

        private func numbers(
            of point: RestorePoint, _ clock: WriteClock
        ) async throws -> ClosedRange<UInt64> {
            switch point {
            case .revision(let revision): UInt64(revision)...UInt64(revision)
            case .index(let index), .storeIndex(let index): index...index
            case .time(let time): try await clock.numbers(at: time)
            case .end: UInt64.max...UInt64.max
            }
        }

        /// Reads the cluster's history. The keys must be the same at both ends of the range.
        private func read(
            _ numbers: ClosedRange<UInt64>, of target: any UndoTarget, _ present: PastKeys
        ) async throws -> PastKeys {
            let (first, last) = (numbers.lowerBound, min(numbers.upperBound, present.number))
            let past = try await target.past(at: first, present: present)
            guard last > first, try await target.past(at: last, present: present).keys != past.keys
            else { return past }
            throw CommandError(
                "the member was down or paused at that time, and these keys changed in that "
                    + "period. Query another member, add --from, or give --to \(first) to \(last).")
        }

        private func read(
            from path: String, at point: RestorePoint, of lineage: Lineage?,
            _ target: any UndoTarget
        ) throws -> PastKeys {
            do throws(DumpError) {
                return try PastKeys(
                    from: path, wal: walDir, at: point, of: lineage, isV3: connection.isV3,
                    storage: PosixStorage(), where: target.covers)
            } catch {
                var failure = CommandError(error, of: command(readingFrom: path, to: to))
                if error.cause?.kind == .otherHistory {
                    failure.description += "\nTo use its keys anyway, add --other-history."
                }
                throw failure
            }
        }

        /// JSON leaves standard output to the plan.
        private func say(_ text: String) {
            if connection.output == .json { Console.note(text) } else { Console.print(text) }
        }

        private func show(_ plan: UndoPlan, _ point: String) throws {
            let isWhole = confirmation.dryRun || connection.output == .json
            let shown = plan.steps.prefix(isWhole ? .max : Self.shownStepsMax)
            for step in shown {
                var line = Line(action: step.action)
                (line.key, line.keyBase64) = ByteString(step.key).jsonFields
                guard connection.output == .plain else {
                    try JSONOutput.show(line)
                    continue
                }
                let word = (step.action.rawValue + "     ").prefix(9)
                let slash = (step.old ?? step.present)?.value == nil ? [ByteString.slash] : []
                Console.print(lines: [Array(word.utf8) + step.key + slash])
            }
            if shown.count < plan.steps.count {
                say("and \(plan.steps.count - shown.count) more, which --dry-run lists")
            }
            let meanings: [(UndoPlan.Action, String)] = [
                (.restore, "to restore"), (.revert, "to revert"),
                (.revive, "to revive for \(revive ?? 0) s"), (.remove, "made since, to remove"),
                (.keep, "created since and kept (--prune removes them)"),
                (.skip, "skipped because their lease or TTL has ended (--revive restores them)"),
            ]
            let counts = meanings.filter { plan.count($0.0) > 0 }
                .map { "\(plan.count($0.0)) \($0.1)" }.joined(separator: ", ")
            let none = plan.unknown.isEmpty ? "nothing differs" : "only TTLs differ"
            say("Back to \(point): \(counts.isEmpty ? none : counts).")
        }
    }
}

extension CommandError {
    init(_ error: DumpError, of command: [String]) {
        self.init(error.description(for: command))
        isUsage = error.isUsage
    }
}
