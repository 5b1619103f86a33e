import Raft
import RaftModel
import PeerTransport

extension FuzzTarget {
    /// Messages from peers to a member of a cluster of three. Each message is preceded by a control
    /// byte and a length of two bytes. Bits of the control byte:
    ///
    ///     0 … 2   ticks before the message: 0 to 5, 20 or 100
    ///     3       keep sender and receiver; otherwise they are set to a peer and the member
    ///     4       the sender is the other peer
    ///     5, 6    the term is the member's, or the next one
    ///     7       the disk write does not complete yet
    static let raft = {
        var target = FuzzTarget("raft", "what peers say to a member of three") { input in
            var member = RaftUnderTest()
            var rest = input
            var delivered = 0
            while rest.count >= 3 {
                let end = min(rest.count, 3 + (Int(rest[1]) << 8 | Int(rest[2])))
                let bytes = UnsafeRawBufferPointer(rebasing: rest[3..<end])
                if member.receive(bytes, control: rest[0]) { delivered += 1 }
                rest = UnsafeRawBufferPointer(rebasing: rest[end...])
            }
            try require(
                member.raft.commitIndex <= member.raft.lastIndex, "committed beyond the log")
            return delivered > 0
        }
        // Memory for the member's queues and for its messages.
        (target.memoryPerByte, target.memoryBytesBeside) = (2048, 8 << 20)
        target.weight = 4
        return target
    }()
}

/// A member whose disk writes complete immediately or later, and whose entries are all applied.
private struct RaftUnderTest {
    private static let local = MemberID(1)
    private static let voters = (1...3).map { MemberID(UInt64($0)) }
    private static let ticksMax = 2000

    var raft: Raft
    private var ticks = 0
    private var unreported: UInt64?

    init() {
        let configuration = Raft.Configuration(id: Self.local, electionTicks: 10, seed: 1)
        raft = Raft(
            configuration,
            restored: Raft.RestoredState(
                hardState: HardState(term: 1, vote: .none, commit: 1),
                snapshot: SnapshotMetadata(confState: ConfState(members: Self.voters)),
                entries: [Entry(term: 1, index: 1), Entry(term: 1, index: 2)]))
        settle(reporting: true)
    }

    /// Returns false if the message does not reach Raft.
    mutating func receive(_ bytes: UnsafeRawBufferPointer, control: UInt8) -> Bool {
        pass(ticks: [0, 1, 2, 3, 4, 5, 20, 100][Int(control & 7)])
        guard var message = try? Message.decode(bytes) else { return false }
        if control & 8 == 0 {
            message.to = Self.local
            message.from = control & 16 == 0 ? Self.voters[1] : Self.voters[2]
        }
        if control & 32 != 0 { message.term = raft.term }
        if control & 64 != 0 { message.term = raft.term &+ 1 }
        let result = PeerStreamBytes.check(message, local: Self.local, peer: message.from)
        guard result == .delivered else { return false }
        raft.step(message)
        settle(reporting: control & 128 == 0)
        return true
    }

    private mutating func pass(ticks count: Int) {
        for _ in 0..<count where ticks < Self.ticksMax {
            ticks += 1
            raft.tick()
            settle(reporting: true)
        }
    }

    /// Handles `Ready`s until there are none.
    private mutating func settle(reporting: Bool) {
        while let ready = raft.takeReady() {
            for entry in ready.committed where entry.kind == .confChange {
                raft.applyConfChange(try? ConfChange.decode(entry.data))
            }
            if let last = ready.committed.last { raft.applied(through: last.index) }
            if let batch = ready.persist { unreported = batch.sequence }
            if reporting { report() }
        }
        if reporting { report() }
    }

    private mutating func report() {
        guard let sequence = unreported else { return }
        unreported = nil
        raft.persisted(through: sequence)
    }
}
