import ClientPort
import Monitoring
import Cluster
import MemberEngine
import StateMachine
import NIOCore
import MemberDriver
import Platform
import RaftModel
import Storage
import StorageIO
import PeerTransport
import V3API

/// Threads, files and sockets for a server's `MemberDriver`. Used on the engine's event loop.
final class ServerIO: MemberIO {
    /// Parts that need the driver's engine. Set after `init` and released at the stop.
    struct Parts {
        var writer: LogWriter<PosixStorage>
        var peers: PeerTransport
        var clients: ClientPort
        var monitor: MemberMonitor
        /// `monitor` has weak references to these two.
        var backups: LiveBackups
        var metrics: LiveMetrics
        var archive: LiveArchive?
        var etcds: EtcdPeers
        var authenticator: Authenticator
    }

    var parts: Parts?
    var beforeDelivery: (() -> Void)?
    weak var driver: MemberDriver<ServerIO>?
    private let garbageBin = GarbageBin()
    let statistics = SnapshotStatistics()
    let turnTimes = TurnTimes()
    private var polling = SyncPolling()
    private var growth = GrowthPrefaulter()
    private let eventLoop: any EventLoop
    private let workers: SnapshotWorkers
    private let onStop: @Sendable (StopReason) -> Void

    init(
        eventLoop: any EventLoop, workers: SnapshotWorkers,
        onStop: @escaping @Sendable (StopReason) -> Void
    ) {
        (self.eventLoop, self.workers, self.onStop) = (eventLoop, workers, onStop)
    }

    // MARK: Time

    var clocks: Clocks { .now }

    func scheduleTurn() {
        let bound = NIOLoopBound(self, eventLoop: eventLoop)
        eventLoop.execute { bound.value.turn() }
    }

    private func turn() {
        guard let driver else { return }
        let start = MachineClock.monotonicNanoseconds
        parts?.clients.willPump()
        driver.turn()
        turnTimes.record(nanoseconds: MachineClock.monotonicNanoseconds - start)
        let sequence = polling.poll(
            if: driver.engine.isAlone && parts?.clients.canSpareEngine == true)
        if let sequence { driver.persisted(through: sequence) }
    }

    func wait(_ duration: Duration, then: @escaping () -> Void) {
        eventLoop.assumeIsolated().scheduleTask(in: TimeAmount(duration), then)
    }

    // MARK: Disk

    var syncSignal: SyncSignal { polling.signal }

    func write(_ batch: LogBatch) {
        parts?.writer.submit(batch)
        polling.submitted(entryCount: batch.entries.count)
        // Without client threads, no processor is free for a further thread.
        guard parts?.clients.hasClientThreads == true else { return }
        growth.expect(batch.entries, memory: driver?.engine.memory.use)
    }

    func releaseLog(through index: UInt64) {
        if let archive = parts?.archive { return archive.releaseLog(through: index) }
        parts?.writer.release(through: index)
    }

    func setSpacePressure(_ pressure: SpacePressure) {
        parts?.archive?.pressure = pressure
        parts?.writer.setSpacePressure(pressure)
    }

    func run<Result: Sendable>(
        _ kind: FileJob, _ job: @escaping @Sendable () -> Result, then: @escaping (Result) -> Void
    ) {
        let (loop, then) = (eventLoop, NIOLoopBound(then, eventLoop: eventLoop))
        let work: @Sendable () -> Void = {
            let result = job()
            loop.execute { then.value(result) }
        }
        if kind == .noteAppliedIndex || kind == .upkeep {
            workers.upkeep.submit(work)
        } else if kind == .readLog {
            workers.logReader.submit(work)
        } else {
            workers.files.submit(outlastsStop: kind == .writeNote, work)
        }
    }

    // MARK: Peers

    func send(_ messages: [Message]) { parts?.peers.send(messages) }

    func send(_ file: OpenSnapshot<PosixStorage>, with message: Message) {
        parts?.peers.sendSnapshot(message, source: file)
    }

    func membersChanged(_ others: [Member]) {
        parts?.peers.update(peers: others.compactMap(Peer.init))
    }

    func disconnect(_ member: MemberID) { parts?.peers.disconnect(member) }

    func tellClaim(to member: MemberID) { parts?.peers.tellClaim(to: member) }

    func askVersions(
        of members: [Member], then: @escaping ([MemberID: MemberVersions?]) -> Void
    ) {
        let then = NIOLoopBound(then, eventLoop: eventLoop)
        parts?.peers.client.fetchVersions(of: members.compactMap(Peer.init))
            .whenSuccess { then.value($0) }
    }

    func askMembers(of member: Member, then: @escaping ([Member]?) -> Void) {
        let then = NIOLoopBound(then, eventLoop: eventLoop)
        parts?.peers.client.fetchMembers(from: Peer(member)?.urls ?? [], timeout: .seconds(5))
            .whenComplete { [eventLoop] listing in
                eventLoop.execute { then.value((try? listing.get())?.members) }
            }
    }

    // MARK: Clients

    func deliver(answers: [(Ticket, Outcome)], changes: StateChanges) {
        if let beforeDelivery { beforeDelivery() }
        parts?.clients.deliver(answers: answers, changes: changes)
    }

    func refuseClients() { parts?.clients.stop() }

    func discard(_ garbage: [Garbage]) { garbageBin.discard(garbage) }

    // MARK: Ends and events

    func stop(for reason: StopReason) { onStop(reason) }

    func note(_ event: MemberEvent) {
        switch event {
        case .snapshotSaved(let saved): statistics.note(saved)
        case .snapshotFailed(let error): statistics.note(error)
        case .snapshotInstalled:
            if driver?.engine.state.usesV3 == true { parts?.authenticator.fellBehind() }
        case .logHandedOver, .logRead, .stateIsVoid, .rejoined: break
        }
    }
}

extension Clocks {
    static var now: Clocks {
        Clocks(monotonic: MachineClock.sinceBootNanoseconds, wall: WallClock.unixNanoseconds)
    }
}
