import Models
import V3Model

/// Knows how long each lease must last, from its grant and from the leaders' answers.
///
/// A lease begins and ends when its entry is committed. An answer counts from the moment at which
/// its question reached a member, because the client can know no later one.
struct LeaseChecker {
    /// One lease. Its ID may be granted again after it.
    private struct Life {
        let start: Int64
        var promisedUntil: Int64
        var end: (at: Int64, isExpiry: Bool)?
    }

    private var lives: [Int64: [Life]] = [:]
    /// The least virtual time in which a member's clock counts a second.
    private let second: Int64

    init(_ scenario: Scenario) {
        let drifts = scenario.faults.contains { $0.kind == .clockDrift }
        second = drifts ? Simulation.second * 82 / 100 : Simulation.second
    }

    /// A leader counts from its own apply, which does not come before the commit.
    mutating func granted(_ grant: LeaseGrantRequest, now: Int64) {
        lives[grant.id, default: []].append(
            Life(start: now, promisedUntil: now + grant.ttl * second))
    }

    mutating func ended(_ id: Int64, byExpiry: Bool, now: Int64) throws(Violation) {
        guard let last = lives[id]?.indices.last else { return }
        lives[id]?[last].end = (now, byExpiry)
        try checkEnd(of: id, life: last)
    }

    /// A leader has answered that the lease has `seconds` left, or nil that it does not exist.
    mutating func answered(_ id: Int64, seconds: Int64?, askedAt: Int64) throws(Violation) {
        let all = lives[id] ?? []
        let possible = all.indices.filter { all[$0].end?.at ?? .max >= askedAt }
        guard let seconds else {
            guard let life = all.last, life.end == nil, life.start < askedAt else { return }
            throw Violation("leases that exist are found", "the lease \(id) is said to be missing")
        }
        guard let life = possible.first else {
            throw Violation("ended leases stay ended", "the lease \(id) has \(seconds) s left")
        }
        // The answer does not say which of several leases it means.
        guard possible.count == 1 else { return }
        lives[id]?[life].promisedUntil = max(all[life].promisedUntil, askedAt + seconds * second)
        try checkEnd(of: id, life: life)
    }

    private func checkEnd(of id: Int64, life index: Int) throws(Violation) {
        guard let life = lives[id]?[index], let end = life.end, end.isExpiry,
            end.at < life.promisedUntil
        else { return }
        let early = (life.promisedUntil - end.at) / Simulation.millisecond
        throw Violation("no lease ends early", "the lease \(id) expires \(early) ms too soon")
    }
}
