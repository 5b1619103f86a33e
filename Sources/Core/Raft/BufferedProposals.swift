import RaftModel

/// Buffers forwarded proposals for the next leader, while there is no leader or this leader is
/// handing over.
///
/// Their senders wait for an answer and do not repeat them, so dropping a proposal would cost a
/// client its full time-out. Proposals older than that time-out are dropped: their clients have
/// given up on them.
struct BufferedProposals: Sendable {
    private var entries: [Entry] = []
    private var bytes = 0
    private var ageTicks = 0

    var isEmpty: Bool { entries.isEmpty }
    var hasCommand: Bool { entries.contains { $0.kind == .normal } }
    var hasConfChange: Bool { entries.contains { $0.kind == .confChange } }

    /// Adds all entries. Returns false, and adds none, if they do not fit into `bytesMax`. The
    /// first ones always fit.
    mutating func add(_ more: [Entry], bytesMax: Int) -> Bool {
        let size = more.reduce(0) { $0 + $1.costBytes }
        guard entries.isEmpty || bytes + size <= bytesMax else { return false }
        if entries.isEmpty { ageTicks = 0 }
        entries += more
        bytes += size
        return true
    }

    mutating func takeAll() -> [Entry] {
        defer { self = BufferedProposals() }
        return entries
    }

    /// Drops all entries once the oldest has waited for `ageTicksMax`. Returns how many it dropped.
    mutating func tick(ageTicksMax: Int) -> Int {
        guard !entries.isEmpty else { return 0 }
        ageTicks += 1
        return ageTicks < ageTicksMax ? 0 : takeAll().count
    }
}
