import Platform
import StorageIO
package import TestSupport

/// A fault of a cluster under load. It lasts for a while, and is repaired.
package enum ChaosFault: Equatable, Sendable {
    package enum Victim: Equatable, Sendable {
        case leader
        /// A random member.
        case any(Int)
    }

    package enum Shape: Equatable, Sendable {
        /// One member is cut off from the others.
        case isolated(Victim)
        /// Two groups cannot reach each other. The victim is in the smaller one.
        case halves(Victim)
        /// The victim's messages are lost.
        case mute(Victim)
        /// Messages to the victim are lost.
        case deaf(Victim)
        /// Two groups reach the same member, but not each other.
        case bridge(Victim)
        /// Some links are cut, each direction separately.
        case random(percent: Int)
    }

    case kill(Victim)
    case killMajority
    case killAll
    case pause(Victim)
    case partition(Shape, LinkRule.Passage)
    /// Links are cut and opened in turn.
    case flapping(Victim)
    /// All links have this delay in milliseconds.
    case delay(Int)
    /// All links of the victim have this rate in bytes a second.
    case throttle(Victim, Int)
    /// The leader gets SIGTERM, hands over, and is started again.
    case restartLeader
    /// Each member in turn gets SIGTERM and is started again.
    case rollingRestart
    /// A member is added, and one removed.
    case grow(Victim)
    /// A member is lost and replaced.
    case replace(Victim)
    case fullDisk
    /// All members restart while each lookup takes these milliseconds.
    case slowNames(Int)
    /// All connections end while the name server is silent.
    case silentNames
    /// The victim is gone and the lookup of its name hangs, while the others restart.
    case hangingName(Victim)
    /// All members get new addresses.
    case newAddresses

    /// The name of its row in the report.
    package var kind: String {
        switch self {
        case .kill(.leader): "kill -9 of the leader"
        case .kill(.any): "kill -9 of a member"
        case .killMajority: "kill -9 of a majority"
        case .killAll: "kill -9 of all"
        case .pause(.leader): "SIGSTOP of the leader"
        case .pause(.any): "SIGSTOP of a member"
        case .partition(.isolated(.leader), _): "leader cut off"
        case .partition(.isolated(.any), _): "member cut off"
        case .partition(.halves, _): "two halves"
        case .partition(.mute, _): "one-way cut: not heard"
        case .partition(.deaf, _): "one-way cut: hears nothing"
        case .partition(.bridge, _): "bridge"
        case .partition(.random, _): "random links cut"
        case .flapping: "flapping links"
        case .delay: "slow links"
        case .throttle: "throttled links"
        case .restartLeader: "leader restarted (SIGTERM)"
        case .rollingRestart: "rolling restart"
        case .grow: "member added, another removed"
        case .replace: "member lost and replaced"
        case .fullDisk: "full disk"
        case .slowNames: "slow DNS, all restarted"
        case .silentNames: "silent DNS, connections lost"
        case .hangingName: "one name hangs, others restarted"
        case .newAddresses: "new addresses"
        }
    }

    static func draw(_ random: inout SplitMix64, hasSmallDisk: Bool) -> ChaosFault {
        let victim = random.coin() ? Victim.leader : .any(random.below(64))
        switch random.below(30) {
        case 0...2: return .kill(victim)
        case 3: return .killMajority
        case 4: return .killAll
        case 5...6: return .pause(victim)
        case 7...13:
            let shape = drawShape(&random, victim)
            // A connection needs both directions, so both are held instead of closed.
            switch shape {
            case .mute, .deaf, .random: return .partition(shape, .held)
            default: return .partition(shape, random.coin() ? .held : .closed)
            }
        case 14...15: return .flapping(victim)
        case 16...17: return .delay(Int(random.between(5, 80)))
        case 18: return .throttle(victim, Int(random.between(10_000, 200_000)))
        case 19: return .restartLeader
        case 20: return .rollingRestart
        case 21...22: return .grow(victim)
        case 23...24: return .replace(victim)
        case 25: return .slowNames(Int(random.between(100, 2000)))
        case 26: return .silentNames
        case 27: return .hangingName(victim)
        case 28: return .newAddresses
        default: return hasSmallDisk ? .fullDisk : .kill(victim)
        }
    }

    private static func drawShape(_ random: inout SplitMix64, _ victim: Victim) -> Shape {
        switch random.below(7) {
        case 0...1: .isolated(victim)
        case 2: .halves(victim)
        case 3: .mute(victim)
        case 4: .deaf(victim)
        case 5: .bridge(victim)
        default: .random(percent: Int(random.between(20, 70)))
        }
    }
}

extension ChaosFault.Shape {
    /// The links to cut among `numbers`. The first number is the victim's.
    func links(among numbers: [Int], _ random: inout SplitMix64) -> [Link] {
        let (first, rest) = (numbers[0], Array(numbers.dropFirst()))
        func between(_ some: [Int], _ others: [Int]) -> [Link] {
            some.flatMap { one in
                others.flatMap { [Link(from: one, to: $0), Link(from: $0, to: one)] }
            }
        }
        switch self {
        case .isolated: return between([first], rest)
        case .halves:
            let small = Array(numbers.prefix((numbers.count - 1) / 2))
            return between(small, Array(numbers.dropFirst(small.count)))
        case .mute: return rest.map { Link(from: first, to: $0) }
        case .deaf: return rest.map { Link(from: $0, to: first) }
        case .bridge:
            let half = rest.count / 2
            return between(Array(rest.prefix(half)), Array(rest.dropFirst(half)))
        case .random(let percent):
            let all = numbers.flatMap { one in
                numbers.filter { $0 != one }.map { Link(from: one, to: $0) }
            }
            return all.filter { _ in random.chance(percent: percent) }
        }
    }
}
