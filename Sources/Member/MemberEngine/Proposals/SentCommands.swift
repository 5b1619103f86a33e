import DequeModule

/// The commands that this member has proposed and not applied yet, in the order of their proposal.
///
/// A client can send several writes on one connection without waiting, and they must take effect in
/// that order. So no command is proposed in a new term before the fate of all older ones is known:
///
///     proposed in term t ──applied──▶ done
///              └── an entry of a later term is applied ──▶ lost: proposed again, before all others
///
/// That holds for ordered proposals (`Raft+OrderedProposals`). An etcd or a kvd before 0.3 passes a
/// proposal on to the next leader, so it is never known to be lost. The others wait for it for a
/// while, and it is not proposed again.
struct SentCommands {
    private struct Sent {
        var command: QueuedCommand
        let term: UInt64
        let isOrdered: Bool
    }

    private var sent = Deque<Sent>()
    private(set) var bytes = 0
    /// Since when plain proposals of past terms are awaited, in monotonic nanoseconds.
    private var waitingSince: Int64?

    /// The id of the newest command, if a later one could prove it lost.
    var lastOrderedID: UInt64? { sent.last.flatMap { $0.isOrdered ? $0.command.id : nil } }

    /// Whether commands of a term before `term` can still be applied or proposed again.
    func hasAny(before term: UInt64) -> Bool { sent.first.map { $0.term < term } ?? false }

    /// Keeps those commands that a request waits for.
    mutating func add(_ commands: some Sequence<QueuedCommand>, term: UInt64, isOrdered: Bool) {
        assert(!hasAny(before: term), "older commands are settled first")
        for command in commands where command.isAwaited {
            sent.append(Sent(command: command, term: term, isOrdered: isOrdered))
            bytes += command.bytes
        }
    }

    /// Removes an applied command and the earlier ones, whose messages were lost or overtaken.
    /// Returns those that can be proposed again, and those that cannot, because a later write of
    /// their connection is ahead of them. Returns nil if there are none.
    mutating func applied(_ id: UInt64) -> (again: [QueuedCommand], failed: [QueuedCommand])? {
        if !sent.isEmpty, sent[0].command.id == id {
            bytes -= sent.removeFirst().command.bytes
            return nil
        }
        guard let position = sent.firstIndex(where: { $0.command.id == id }) else { return nil }
        let lost = sent[position].isOrdered ? sent[..<position].filter(\.isOrdered) : []
        let ahead = Set(sent[position...].compactMap(\.command.connection))
        bytes -= sent[...position].lazy.map(\.command).bytes
        sent.removeFirst(position + 1)
        var (again, failed): ([QueuedCommand], [QueuedCommand]) = ([], [])
        for command in lost.map(\.command) {
            let isOvertaken = command.connection.map(ahead.contains) ?? false
            if isOvertaken { failed.append(command) } else { again.append(command) }
        }
        return (again, failed)
    }

    /// Removes the commands of terms before that of the last applied entry, and returns those that
    /// are to be proposed again.
    ///
    /// - Parameter wait: how long plain proposals are awaited, in nanoseconds.
    mutating func removeLost(appliedTerm: UInt64, now: Int64, wait: Int64) -> [QueuedCommand] {
        guard hasAny(before: appliedTerm) else {
            waitingSince = nil
            return []
        }
        if sent.contains(where: { !$0.isOrdered }) {
            let since = waitingSince ?? now
            waitingSince = since
            guard now - since >= wait else { return [] }
        }
        defer { self = SentCommands() }
        return sent.filter(\.isOrdered).map(\.command)
    }

    mutating func removeAll(where isGivenUp: (UInt64) -> Bool) {
        sent.removeAll { isGivenUp($0.command.id) }
        bytes = sent.lazy.map(\.command).bytes
    }
}
