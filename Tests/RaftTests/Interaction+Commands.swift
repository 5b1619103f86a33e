import RaftModel
import TestSupport

@testable import Raft

extension DataDriven.Command {
    var ids: [UInt64] { words.compactMap { UInt64($0) } }

    func id(_ position: Int = 0) throws -> UInt64 { try number(position) }

    func number(_ position: Int) throws -> UInt64 {
        guard position < words.count, let number = UInt64(words[position]) else {
            throw Interaction.BadCommand(description: "argument \(position + 1) is no number")
        }
        return number
    }

    func number(_ name: String, default fallback: UInt64 = 0) throws -> UInt64 {
        guard let text = options[name] else { return fallback }
        if text == "max" { return .max }
        guard let number = UInt64(text) else {
            throw Interaction.BadCommand(description: "\(name)= is no number")
        }
        return number
    }
}

extension Interaction {
    // MARK: Setup

    ///     members 1 2 3 [features=etcd23] [prevote=off] [checkquorum=off] [inflight=N]
    ///             [uncommitted=BYTES] [message=BYTES] [rounds=N]
    ///     members 1 2 bootstrap=yes           their logs begin with the conf changes for them
    ///     join 4                              a member with an empty disk, which knows no others
    ///     restore 1 term=3 vote=2 commit=2 log=1,1,2 [snapshot=INDEX/TERM] [rejoin=yes]
    ///     restart 1, down 1, features 1 kvd|etcd23
    ///     kvds 1 2 3                          1 knows that 2 and 3 are kvds
    mutating func handleWorld(_ command: DataDriven.Command) throws -> Bool {
        switch command.name {
        case "members":
            try configure(command)
            if command.options["bootstrap"] == "yes" {
                for id in command.ids {
                    start(id, disk: TestDisk.bootstrapped(command.ids.count))
                }
                return true
            }
            let metadata = SnapshotMetadata(
                confState: ConfState(members: command.ids.map { MemberID($0) }))
            for id in command.ids {
                start(id, disk: TestDisk(snapshot: Snapshot(metadata: metadata)))
                try takeReadies(id)
            }
            output = []
        case "join":
            for id in command.ids { start(id, disk: TestDisk(snapshot: Snapshot())) }
        case "restore":
            let id = try command.id()
            start(id, disk: try disk(of: id, command))
        case "restart":
            for id in command.ids {
                guard let disk = members[id]?.disk else {
                    throw BadCommand(description: "no member \(id)")
                }
                start(id, disk: disk)
            }
        case "down":
            for id in command.ids { try with(id) { $0.isDown = true } }
        case "kvds":
            try with(command.id()) { member in
                for id in command.ids.dropFirst() { member.raft.setIsKvd(MemberID(id), true) }
            }
        case "features":
            let features: Raft.Features = command.words.last == "etcd23" ? .etcd23 : .kvd
            for id in command.ids { try with(id) { $0.raft.setFeatures(features) } }
        default: return false
        }
        return true
    }

    private mutating func configure(_ command: DataDriven.Command) throws {
        if command.options["features"] == "etcd23" { configuration.features = .etcd23 }
        if command.options["prevote"] == "off" { configuration.features.preVote = false }
        if command.options["checkquorum"] == "off" { configuration.features.checkQuorum = false }
        configuration.inFlightMessagesMax = Int(try command.number("inflight", default: 512))
        configuration.uncommittedBytesMax = Int(
            try command.number("uncommitted", default: 1 << 20))
        configuration.messageBytesMax = Int(try command.number("message", default: 1 << 20))
        configuration.readRoundsMax = Int(try command.number("rounds", default: 64))
    }

    private func disk(of id: UInt64, _ command: DataDriven.Command) throws -> TestDisk {
        var metadata = SnapshotMetadata(confState: ConfState(members: ids.map { MemberID($0) }))
        if let known = members[id]?.disk.snapshot.metadata.confState { metadata.confState = known }
        if let text = command.options["snapshot"] {
            let numbers = text.split(separator: "/").compactMap { UInt64($0) }
            (metadata.index, metadata.term) = (numbers[0], numbers[1])
        }
        let terms = (command.options["log"] ?? "").split(separator: ",").compactMap { UInt64($0) }
        let entries = terms.enumerated().map { position, term in
            Entry(term: term, index: metadata.index + UInt64(position) + 1)
        }
        var disk = TestDisk(
            hardState: HardState(
                term: try command.number("term", default: terms.last ?? 0),
                vote: MemberID(try command.number("vote")),
                commit: try command.number("commit")),
            snapshot: Snapshot(metadata: metadata), entries: entries)
        disk.isRejoining = command.options["rejoin"] == "yes"
        return disk
    }

    // MARK: Calls on one member

    ///     campaign 1, timeout 1 12, tick 1 [count], propose 1 a b, conf 1 add|remove|update 4
    ///     nonvoters 1 4 5                     sets the learners
    ///     read 1 7, transfer 1 2, compact 1 5, unreachable 1 2, void 1
    ///     snapshot 1 2, report 1 2 ok|failed
    ///     step append from=2 to=1 term=3 ...
    mutating func handleMember(_ command: DataDriven.Command) throws -> Bool {
        switch command.name {
        case "campaign":
            try with(command.id()) { $0.raft.campaign() }
        case "timeout":
            let ticks = Int(try command.number(1))
            try with(command.id()) { $0.electionTimeoutTicks = ticks }
        case "tick":
            let count = command.words.count > 1 ? try command.number(1) : 1
            try with(command.id()) { for _ in 0..<count { $0.raft.tick() } }
        case "propose":
            let entries = command.words.dropFirst().map { Entry(data: Array($0.utf8)) }
            try propose(Array(entries), on: command.id())
        case "conf":
            let kinds: [String: ConfChange.Kind] = [
                "add": .add, "remove": .remove, "update": .update,
            ]
            guard let kind = kinds[command.words[1]] else {
                throw BadCommand(description: "no such change")
            }
            let change = ConfChange(kind: kind, member: MemberID(try command.number(2)))
            try propose([Entry(kind: .confChange, data: change.encoded())], on: command.id())
        case "nonvoters":
            let ids = command.ids.dropFirst().map { MemberID($0) }
            try with(command.id()) { $0.raft.setLearners(ids) }
        case "read":
            let context = try command.number(1)
            let answer = try with(command.id()) { $0.raft.readIndex(context: context) }
            if answer != .asked { output.append("\(answer)") }
        case "transfer":
            let target = MemberID(try command.number(1))
            do {
                try with(command.id()) { try $0.raft.transferLeadership(to: target) }
            } catch let error as TransferError { output.append("refused: \(error)") }
        case "step":
            let message = try message(command)
            try with(message.to.rawValue) { $0.raft.step(message) }
        default: return try handleLog(command)
        }
        return true
    }

    private mutating func handleLog(_ command: DataDriven.Command) throws -> Bool {
        switch command.name {
        case "compact":
            let index = try command.number(1)
            try with(command.id()) { $0.raft.compact(through: index) }
        case "void":
            try with(command.id()) { $0.raft.requestStateTransfer() }
        case "unreachable":
            let other = MemberID(try command.number(1))
            try with(command.id()) { $0.raft.unreachable(other) }
        case "snapshot":
            let target = MemberID(try command.number(1))
            let message = try with(command.id()) { member -> Message? in
                let index = member.raft.appliedIndex
                guard let term = member.raft.term(at: index) else {
                    throw BadCommand(description: "applied index is compacted")
                }
                let metadata = SnapshotMetadata(
                    confState: member.raft.confState, index: index, term: term)
                return member.raft.sendSnapshot(Snapshot(metadata: metadata), to: target)
            }
            if let message { send(message) } else { output.append("not wanted") }
        case "report":
            let target = MemberID(try command.number(1))
            let succeeded = command.words.last == "ok"
            try with(command.id()) {
                $0.raft.snapshotReported(for: target, succeeded: succeeded)
            }
        default: return false
        }
        return true
    }

    private mutating func propose(_ entries: [Entry], on id: UInt64) throws {
        do {
            try with(id) { try $0.raft.propose(entries) }
        } catch let error as ProposalError { output.append("refused: \(error)") }
    }

    /// Parses a message. It need not be one that a member would send.
    private func message(_ command: DataDriven.Command) throws -> Message {
        guard let name = command.words.first,
            let kind = Message.Kind.allCases.first(where: { "\($0)" == name })
        else { throw BadCommand(description: "no such kind of message") }
        var message = Message(
            kind, to: MemberID(try command.number("to")),
            from: MemberID(try command.number("from")), term: try command.number("term"),
            logTerm: try command.number("logterm"), index: try command.number("index"),
            commit: try command.number("commit"))
        message.reject = command.options["reject"] == "yes"
        message.rejectHint = try command.number("hint")
        if command.options["context"] != nil {
            message.context = Raft.bytes(of: try command.number("context"))
        }
        for (offset, term) in (command.options["entries"] ?? "").split(separator: ",").enumerated()
        {
            message.entries.append(
                Entry(term: UInt64(term) ?? 0, index: message.index &+ UInt64(offset) &+ 1))
        }
        if let text = command.options["snapshot"] {
            let numbers = text.split(separator: "/").compactMap { UInt64($0) }
            let metadata = SnapshotMetadata(
                confState: ConfState(members: ids.map { MemberID($0) }), index: numbers[0],
                term: numbers[1])
            message.snapshot = Snapshot(metadata: metadata)
        }
        return message
    }

    // MARK: Disks and links

    ///     ready 1, persist 1 [batches], stabilize [1 2]
    ///     deliver [1->2 | 2], drop [1->2 | 2], duplicate 1->2, reverse 1->2
    ///     cut 1 2, isolate 1, heal
    mutating func handleNetwork(_ command: DataDriven.Command) throws -> Bool {
        let isWanted = try selection(command.words.first)
        switch command.name {
        case "ready": for id in command.ids { try takeReadies(id) }
        case "persist":
            let count = command.words.count > 1 ? Int(try command.number(1)) : .max
            try persist(command.id(), count: count)
        case "stabilize":
            try stabilize(command.words.isEmpty ? ids : command.ids)
        case "deliver": try deliver(where: isWanted)
        case "drop": network.removeAll(where: isWanted)
        case "duplicate": network += network.filter(isWanted)
        case "reverse":
            let reversed = network.filter(isWanted).reversed()
            network.removeAll(where: isWanted)
            network += reversed
        case "cut":
            cutLinks.formUnion([
                [try command.id(0), try command.id(1)],
                [try command.id(1), try command.id(0)],
            ])
        case "isolate":
            for other in ids where other != (try command.id()) {
                cutLinks.formUnion([[try command.id(), other], [other, try command.id()]])
            }
        case "heal": cutLinks = []
        default: return false
        }
        return true
    }

    /// Selects messages: `1->2` those on that link, `2` those to member 2, and nil all of them.
    private func selection(_ text: String?) throws -> (Message) -> Bool {
        guard let text else { return { _ in true } }
        let ends = text.split(separator: "-").flatMap { $0.split(separator: ">") }
            .compactMap { UInt64($0) }.map { MemberID($0) }
        if text.contains("->"), ends.count == 2 {
            return { $0.from == ends[0] && $0.to == ends[1] }
        }
        return { ends.first == $0.to }
    }
}
