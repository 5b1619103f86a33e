import StateMachine
import Cluster
import Logging
import MemberEngine
import V2Store
import MemberDriver
import RaftModel
import StorageIO
import Testing

/// The members of a cluster, on one thread. Clocks, logs and network are variables.
///
/// Disks write at once unless they are stalled. Messages arrive at the next `settle` unless a
/// member is cut off. Only the election timeouts are random, and they are seeded.
final class EngineCluster {
    private(set) var ids: [MemberID]
    private(set) var members: [ClusterNode] = []
    /// The time of all clocks, in nanoseconds.
    var monotonic: Int64 = 1_000_000_000
    var wall: Int64 = 1_700_000_000_000_000_000
    /// How far the wall clocks of single members are ahead of `wall`.
    var wallErrors: [Int: Int64] = [:]
    /// Members without any connection.
    var cutOff: Set<Int> = []
    /// Members that receive nothing, and members whose messages get lost.
    var deaf: Set<Int> = []
    var mute: Set<Int> = []
    /// Members that are paused, as by SIGSTOP. Messages to them wait.
    var paused: Set<Int> = []
    /// If false, the test itself reports whether a snapshot was saved.
    var keepsSnapshots = true
    /// If false, members that meet from now on send snapshots in etcd's form.
    var sendsFiles = true
    /// Members whose disk does not finish any write.
    var stalledDisks: Set<Int> = []
    /// Leaders answer like older kvds, which do not tell their time.
    var areLeadersOld = false
    /// Messages of these kinds get lost.
    var lostKinds: Set<Message.Kind> = []
    /// The transfer of a file fails if this is true.
    var isInterrupted: (OpenSnapshot<SimulatedStorage>) -> Bool = { _ in false }
    /// The members that act as an etcd 2.3, or nil if all are kvds.
    var etcds: Etcd23Models?
    /// Messages for which this is true wait in `delayed`.
    var isDelayed: (Message) -> Bool = { _ in false }
    var delayed: [Message] = []
    private var inbox: [Message] = []
    private var waitingForPaused: [Message] = []
    private let configure: (inout EngineConfiguration) -> Void
    private var lastTicket: UInt32 = 0

    init(size: Int, configure: @escaping (inout EngineConfiguration) -> Void = { _ in }) {
        self.configure = configure
        let founders = (1...size).map {
            Member(
                id: MemberID(UInt64($0)), peerURLs: ["http://127.0.0.1:\(2380 + $0)"],
                name: "m\($0)")
        }
        ids = founders.map(\.id)
        for _ in founders {
            add(Bootstrap.hardState(founders), Bootstrap.entries(founders))
        }
    }

    /// Returns a cluster that has a leader and a version, and whose members know each other's URLs.
    ///
    /// - Parameter hasEtcd: the first member acts as an etcd 2.3.
    static func started(
        size: Int = 3, hasEtcd: Bool = false,
        configure: @escaping (inout EngineConfiguration) -> Void = { _ in }
    ) throws -> (EngineCluster, leader: Int) {
        let cluster = EngineCluster(size: size, configure: configure)
        if hasEtcd { cluster.etcds = Etcd23Models([cluster.ids[0]]) }
        try #require(
            cluster.tick(until: {
                cluster.members.indices.allSatisfy {
                    cluster[$0].clusterVersion != nil
                        && cluster[$0].membership.members.allSatisfy { !$0.clientURLs.isEmpty }
                }
            }))
        return (cluster, try #require(cluster.leader))
    }

    /// The id of the member that `join` starts next.
    var nextID: MemberID { MemberID(UInt64(ids.count + 1)) }

    /// Starts a member with an empty log, under the next id.
    func join() -> MemberID {
        ids.append(nextID)
        add(.empty, [])
        return ids[ids.count - 1]
    }

    private func add(_ hardState: HardState, _ entries: [Entry]) {
        let i = members.count
        var configuration = EngineConfiguration(
            member: ids[i], cluster: ClusterID(0xc1),
            attributes: MemberAttributes(
                name: "m\(i + 1)", clientURLs: ["http://127.0.0.1:\(4000 + i)"]),
            electionTicks: 10, heartbeatInterval: .milliseconds(100), seed: UInt64(i + 1))
        // The members of all tests would write 17,000 lines, among which a failure gets lost.
        (configuration.serverLog.logLevel, configuration.raftLog.logLevel) = (.error, .error)
        configure(&configuration)
        members.append(ClusterNode(configuration, i, of: self, hardState, entries))
    }

    func clocks(of i: Int) -> Clocks {
        Clocks(monotonic: monotonic, wall: wall + wallErrors[i, default: 0])
    }

    subscript(i: Int) -> Engine { members[i].engine }

    var leader: Int? { members.indices.first { members[$0].isRunning && self[$0].isLeader } }

    // MARK: Time and work

    /// Advances all clocks by a heartbeat interval, and settles.
    func tick() {
        monotonic += 100_000_000
        wall += 100_000_000
        inbox += waitingForPaused
        waitingForPaused = []
        for i in members.indices where isActive(i) { members[i].tick() }
        settle()
    }

    /// Ticks until `condition` holds. Returns false after `limit` ticks.
    func tick(until condition: () -> Bool, limit: Int = 200) -> Bool {
        for _ in 0..<limit {
            if condition() { return true }
            tick()
        }
        return condition()
    }

    /// Runs all members, writes and delivers until nothing is left to do.
    func settle() {
        // Tests call engines directly, which asks for no turn. So the first step has all members.
        var isBusy = step()
        while isBusy { isBusy = step(skipsIdle: true) }
    }

    /// Runs one turn of each member, and delivers their messages. Returns whether any had work.
    @discardableResult func step(skipsIdle: Bool = false) -> Bool {
        var isBusy = false
        for i in members.indices where isActive(i) && !(skipsIdle && members[i].isIdle) {
            if !skipsIdle { introduce(i) }
            if members[i].turn(isStalled: stalledDisks.contains(i)) { isBusy = true }
            etcds?.applied(self[i], log: members[i].entries)
        }
        let arriving = inbox
        inbox = []
        for message in arriving where deliver(message) { isBusy = true }
        return isBusy
    }

    private func isActive(_ i: Int) -> Bool { members[i].isRunning && !paused.contains(i) }

    /// Tells a member what the others are. An etcd does not know kvds.
    private func introduce(_ i: Int) {
        let isKvd = etcds.map { !$0.ids.contains(ids[i]) } ?? true
        for id in ids where id != ids[i] {
            members[i].meet(
                id, isKvd: isKvd && !(etcds?.ids.contains(id) ?? false), takesFiles: sendsFiles)
        }
    }

    func send(_ messages: [Message], from i: Int) -> Bool {
        guard !cutOff.contains(i), !mute.contains(i) else { return false }
        for message in messages where !isForRemovedEtcd(message, from: i) {
            if isDelayed(message) { delayed.append(message) } else { inbox.append(message) }
        }
        return true
    }

    /// With the last etcd removed, a member can ask its former leader what only kvds know. The
    /// transport drops that.
    private func isForRemovedEtcd(_ message: Message, from i: Int) -> Bool {
        message.kind == .readIndex && etcds?.ids.contains(message.to) == true
            && self[i].membership.removed.contains(message.to)
    }

    /// Delivers the delayed messages, and delays no more.
    func releaseDelayed() {
        inbox += delayed
        (delayed, isDelayed) = ([], { _ in false })
        settle()
    }

    private func deliver(_ message: Message) -> Bool {
        guard let i = ids.firstIndex(of: message.to), members[i].isRunning, !cutOff.contains(i),
            !deaf.contains(i)
        else { return false }
        guard !paused.contains(i) else {
            waitingForPaused.append(message)
            return false
        }
        guard !lostKinds.contains(message.kind) else { return false }
        var message = etcds?.passOn(message) ?? message
        if areLeadersOld, message.kind == .readIndexResponse { message.commit = 0 }
        members[i].driver?.receive([message])
        return true
    }

    /// Delivers a snapshot file, and then the message that announces it.
    func deliver(
        _ file: OpenSnapshot<SimulatedStorage>, with message: Message, from i: Int
    ) -> Bool {
        guard let to = ids.firstIndex(of: message.to), members[to].isRunning,
            !isInterrupted(file), members[to].take(file), send([message], from: i)
        else { return false }
        return true
    }

    // MARK: Crashes

    /// Loses the member's memory and every write in progress.
    func crash(_ i: Int) { members[i].crash() }

    /// Sets the commit index that its disk has. The latest ones can get lost, because they are not
    /// synced by themselves.
    func setCommit(of i: Int, to commit: UInt64) { members[i].hardState.commit = commit }

    /// Starts the member from its disk.
    func restart(_ i: Int) { members[i].restart() }

    // MARK: Clients

    /// Proposes a PUT on a member. `answer` returns its result for the ticket.
    func put(
        _ key: String, _ value: String, on i: Int, ttlSeconds: Int64? = nil, connection: UInt32 = 1
    ) -> Ticket {
        var ticket = nextTicket()
        ticket.connection = connection
        let request = Request(method: .put, path: Array("/1\(key)".utf8), value: Array(value.utf8))
        let timeToLive = ttlSeconds.map { $0 * 1_000_000_000 }
        members[i].driver?.advance()
        request.withView {
            self[i].propose(Proposal(.v2($0), timeToLive: timeToLive), ticket: ticket)
        }
        return ticket
    }

    func readLinearizably(on i: Int) -> Ticket {
        let ticket = nextTicket()
        self[i].readLinearizably(ticket: ticket)
        return ticket
    }

    func nextTicket() -> Ticket {
        lastTicket += 1
        return Ticket(connection: 1, request: lastTicket)
    }

    func answer(_ ticket: Ticket, on i: Int) -> Outcome? { members[i].answers[ticket] }

    func value(of key: String, on i: Int) -> String? {
        let path = Array("/1\(key)".utf8)
        return path.withUnsafeBytes { path in
            guard let node = try? self[i].state.v2Store.tree.node(at: path) else { return nil }
            return node.withValue { String(decoding: $0, as: UTF8.self) }
        }
    }
}

extension Outcome {
    var isApplied: Bool { if case .applied(.v2Event, _) = self { true } else { false } }
    var isReadable: Bool { if case .readable = self { true } else { false } }
    var refusal: Refusal? { if case .refused(let refusal) = self { refusal } else { nil } }
}
