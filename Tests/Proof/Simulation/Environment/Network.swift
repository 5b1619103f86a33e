import Cluster
import MemberDriver
import Models
import Platform
import RaftModel

/// Decides when messages between hosts arrive, and which do not.
struct Network {
    static let hostsMax = 32

    private var random: SplitMix64
    /// The number of faults that cut each pair, in that direction.
    private var cuts = [UInt8](repeating: 0, count: hostsMax * hostsMax)
    /// When the last message of each pair arrives.
    private var lastArrival = [Int64](repeating: 0, count: hostsMax * hostsMax)
    /// No message leaves a host before this time.
    var heldUntil = [Int64](repeating: 0, count: hostsMax)

    init(_ random: SplitMix64) { self.random = random }

    static func pair(_ from: Int, _ to: Int) -> Int { from * hostsMax + to }

    func isCut(_ from: Int, _ to: Int) -> Bool { cuts[Self.pair(from, to)] > 0 }

    mutating func cut(_ pairs: [Int]) { for pair in pairs { cuts[pair] += 1 } }
    mutating func heal(_ pairs: [Int]) { for pair in pairs { cuts[pair] -= 1 } }

    /// Returns the times at which a message arrives, or nil if it is lost. Some arrive twice.
    mutating func arrivals(
        from: Int, to: Int, now: Int64, _ conditions: RunConditions, _ coverage: inout Coverage
    ) -> (first: Int64, second: Int64?)? {
        if random.chance(perMille: conditions.lossPerMille) {
            coverage.count(.messageLost)
            return nil
        }
        let first = arrival(from, to, now, conditions, &coverage)
        guard random.chance(perMille: conditions.duplicatePerMille) else { return (first, nil) }
        coverage.count(.messageDuplicated)
        return (first, arrival(from, to, now, conditions, &coverage))
    }

    private mutating func arrival(
        _ from: Int, _ to: Int, _ now: Int64, _ conditions: RunConditions,
        _ coverage: inout Coverage
    ) -> Int64 {
        var time = max(now, heldUntil[from]) + delay(conditions)
        let pair = Self.pair(from, to)
        if time < lastArrival[pair] {
            if conditions.keepsOrder {
                time = lastArrival[pair] + 1
            } else {
                coverage.count(.messageReordered)
            }
        }
        lastArrival[pair] = max(lastArrival[pair], time)
        return time
    }

    /// Draws the time that one way through the network takes.
    mutating func delay(_ conditions: RunConditions) -> Int64 {
        let low = Int64(conditions.delayMin)
        return 1000 * random.between(low, max(low, Int64(conditions.delayMax)))
    }
}

extension Simulator {
    func send(_ message: Message, from: Int) {
        guard let to = slot(of: message.to), to != from else { return }
        let isCut = network.isCut(from, to)
        let arrivals =
            isCut ? nil : network.arrivals(from: from, to: to, now: now, conditions, &coverage)
        // The message of an etcd leader holds its snapshot, so its loss is the snapshot's.
        if message.kind == .snapshot {
            schedule(
                .transferred(
                    from, hosts[from].incarnation, message.to, succeeded: arrivals != nil),
                after: network.delay(conditions))
        }
        guard let arrivals else {
            if isCut { reportLoss(of: message, from: from) }
            return
        }
        let claim = hosts[from].historyClaim
        schedule(.deliver(message, claim, to: to), at: arrivals.first)
        // The transport sends proposals once. Repeating one would propose it twice.
        if let second = arrivals.second, message.kind != .propose {
            schedule(.deliver(message, claim, to: to), at: second)
        }
    }

    /// The transport tells the sender of some losses.
    private func reportLoss(of message: Message, from slot: Int) {
        coverage.count(.messageCut)
        guard diskRandom.chance(percent: 25) else { return }
        let (host, member) = (hosts[slot], message.to)
        schedule(
            .timer(slot, host.incarnation) { [unowned host] in
                host.process?.driver.unreachable(member)
            }, after: 0)
    }

    func deliver(_ message: Message, _ claim: HistoryClaim?, to slot: Int) throws(Violation) {
        let host = hosts[slot]
        guard let from = self.slot(of: message.from) else { return }
        guard host.isRunning, !network.isCut(from, slot) else {
            coverage.count(.messageCut)
            return
        }
        coverage.count(.messageDelivered)
        addToFingerprint(
            message.index &+ message.term << 40 &+ UInt64(message.kind.rawValue) << 32)
        trace.message(now) { "\(message.from) → \(message.to)  \(message.summary)" }
        host.receive(message, claim, from: from)
    }
}

extension Message {
    /// One line for a trace.
    var summary: String {
        var text = "\(kind) term \(term)"
        if index > 0 || logTerm > 0 { text += " at \(index)/\(logTerm)" }
        if !entries.isEmpty { text += ", \(entries.count) entries" }
        if commit > 0 { text += ", commit \(commit)" }
        if reject { text += ", rejected" }
        if let snapshot { text += ", snapshot \(snapshot.metadata.index)" }
        return text
    }
}
