import ClientPort
import Monitoring
import Cluster
import MemberEngine
import Logging
import NIOCore
import MemberDriver
import RaftModel
import Storage
import StorageIO
import V3API
import PeerTransport

/// A member on the engine's event loop: its driver, and the sources of its events.
final class RunningMember {
    let driver: MemberDriver<ServerIO>
    let io: ServerIO
    let files: DriverFiles<PosixStorage>
    let eventLoop: any EventLoop
    private var ticker: RepeatedTask?
    private var scrubTicker: RepeatedTask?
    private var archiveTicker: RepeatedTask?
    private var whenPublished: (() -> Void)?
    private var placeholder = PlaceholderKeeper()
    private let report: ServiceReport?
    private let onStop: @Sendable (StopReason) -> Void

    /// - Parameter onStop: is called on the event loop when this member has to stop.
    init(
        _ start: MemberStart<PosixStorage>, _ engine: Engine, snapshotFilesMax: Int,
        workers: SnapshotWorkers, eventLoop: any EventLoop, report: ServiceReport?,
        onStop: @escaping @Sendable (StopReason) -> Void
    ) {
        eventLoop.preconditionInEventLoop()
        (self.eventLoop, self.report, self.onStop) = (eventLoop, report, onStop)
        files = DriverFiles(
            start.directory, identity: start.identity, snapshotsMax: snapshotFilesMax,
            pacing: workers.pacing, residentBytes: { ProcessMemory().residentBytes() })
        io = ServerIO(eventLoop: eventLoop, workers: workers, onStop: onStop)
        driver = MemberDriver(start, engine: engine, files: files, io: io)
        io.driver = driver
    }

    var engine: Engine { driver.engine }

    /// Connects the parts and starts the clock. No input may reach the node before this.
    ///
    /// - Parameter hosts: the members of the cluster, if this one joins it with an empty log.
    func begin(_ parts: ServerIO.Parts, hosts: [Peer]) {
        precondition(io.parts == nil, "a node starts once")
        io.parts = parts
        let configuration = engine.configuration
        let patience = configuration.electionTimeout
        engine.isReachable = { [weak peers = parts.peers] in
            !(peers?.statistics(of: $0)?.isMissing(for: patience) ?? true)
        }
        engine.isConnected = { [weak peers = parts.peers] in
            peers?.statistics(of: $0)?.isActive == true
        }
        driver.begin()
        placeholder.update(driver, files.directory)
        parts.peers.join(hosts)
        let interval = TimeAmount(configuration.heartbeatInterval)
        let bound = NIOLoopBound(self, eventLoop: eventLoop)
        ticker = eventLoop.scheduleRepeatedTask(initialDelay: interval, delay: interval) { _ in
            bound.value.tick()
        }
        guard parts.archive != nil else { return }
        // The archive's delay must not depend on the heartbeat interval.
        archiveTicker = eventLoop.scheduleRepeatedTask(
            initialDelay: .zero, delay: .milliseconds(100)
        ) { _ in bound.value.io.parts?.archive?.tick() }
    }

    private func tick() {
        driver.tick()
        io.parts?.etcds.tick()
        io.parts?.monitor.tick()
        io.parts?.clients.tick()
        placeholder.update(driver, files.directory)
        report?.update()
        reportPublication()
    }

    /// Calls `body` once, when the cluster has this member's name and client URLs.
    func oncePublished(_ body: @escaping () -> Void) {
        whenPublished = body
        reportPublication()
    }

    /// Calls `body` once, with the applied index, before clients learn that the member has caught
    /// up. A tick would come too late: they can act in between.
    func onceCaughtUp(_ body: @escaping (UInt64) -> Void) {
        io.beforeDelivery = { [engine, unowned io] in
            guard engine.standing == .caughtUp else { return }
            io.beforeDelivery = nil
            body(engine.appliedIndex)
        }
        io.beforeDelivery?()
    }

    private func reportPublication() {
        guard let body = whenPublished, engine.isPublished else { return }
        whenPublished = nil
        body()
    }

    /// Checks all files at intervals.
    func scrub(every interval: Duration, _ scrubber: IntegrityChecker) {
        let bound = NIOLoopBound(self, eventLoop: eventLoop)
        let (loop, interval) = (eventLoop, TimeAmount(interval))
        scrubTicker = eventLoop.scheduleRepeatedTask(initialDelay: interval, delay: interval) { _ in
            scrubber.run { finding in
                guard finding.wantsSnapshot else { return }
                loop.execute { bound.value.driver.replaceSnapshot() }
            }
        }
    }

    /// Succeeds when this member can stop, and after some seconds in any case.
    func retire() -> EventLoopFuture<Void> {
        placeholder.update(driver, files.directory)
        let promise = eventLoop.makePromise(of: Void.self)
        driver.retire { [io] in
            guard let clients = io.parts?.clients else { return promise.succeed() }
            clients.settle { promise.succeed() }
        }
        return promise.futureResult
    }

    /// Answers all waiting requests and releases the parts.
    func stop(_ reason: StopReason?) {
        report?.stopping()
        ticker?.cancel()
        scrubTicker?.cancel()
        archiveTicker?.cancel()
        driver.stop(reason)
        io.parts = nil
    }
}

extension RunningMember: PeerTransportDelegate {
    func received(_ messages: [Message], from peer: MemberID) { driver.receive(messages) }

    func unreachable(_ peer: MemberID) { driver.unreachable(peer) }

    func removedFromCluster() { onStop(.removedFromCluster) }

    func learnt(_ features: PeerFeatures, version: SemanticVersion?, of peer: MemberID) {
        var abilities = PeerAbilities(
            isKvd: features.isSuperset(of: .baseline),
            takesSnapshotFiles: features.contains(.snapshots),
            ordersProposals: features.contains(.orderedProposals))
        // An etcd has no features, and goes by its own clock.
        abilities.toleratesExpirySteps = features.isEmpty || features.contains(.expirySteps)
        abilities.supportsV3 = features.contains(.v3)
        abilities.keepsByteNames = features.contains(.byteNames)
        (abilities.sharesLogs, abilities.version) = (features.contains(.sharedLog), version)
        abilities.hasExactRules = features.contains(.exactRules)
        driver.learnt(abilities, of: peer)
        io.parts?.etcds.followState()
    }

    func answer(_ call: EtcdCall, then: @escaping (EtcdCall.Response) -> Void) {
        io.parts?.etcds.answer(call, then: then)
    }

    func standing(of member: MemberID) -> PeerStanding {
        let membership = engine.membership
        if membership.removed.contains(member) { return .removed }
        let known = membership[member] ?? membership.learner(member)
        return known == nil ? .unknown : .member
    }

    func admit(_ peer: MemberID, claim: HistoryClaim?, isKvd: Bool) -> HistoryConflict? {
        driver.admit(peer, claim: claim, isKvd: isKvd)
    }

    func called(by caller: MemberID, claim: HistoryClaim?, hasSameClusterID: Bool) {
        driver.called(by: caller, claim: claim, hasSameClusterID: hasSameClusterID)
    }

    func refusedHeartbeat(of leader: MemberID, claim: HistoryClaim?, hasSameClusterID: Bool) {
        driver.refusedHeartbeat(of: leader, claim: claim, hasSameClusterID: hasSameClusterID)
    }

    func acceptsRemoval(by claim: HistoryClaim) -> Bool { driver.acceptsRemoval(by: claim) }
    func refused(ofOtherCluster caller: MemberID) { driver.refused(ofOtherCluster: caller) }
    func found(otherCluster history: ClusterHistory, at peer: MemberID) {
        driver.found(otherCluster: history, at: peer)
    }

    var historyClaim: HistoryClaim? { driver.historyClaim }
    var members: [Member] { engine.membership.listed }
    var clusterVersion: SemanticVersion? { engine.clusterVersion }
    var status: [UInt8] { io.parts?.monitor.status() ?? [] }
    var traffic: [UInt8] { io.parts?.metrics.calls.board.report(largestIn: nil).json() ?? [] }

    // MARK: Snapshots

    func snapshotFinished(_ peer: MemberID, succeeded: Bool) {
        driver.snapshotFinished(peer, succeeded: succeeded)
    }

    func snapshotSink(
        for message: Message, from peer: MemberID, _ part: SnapshotPart
    ) -> SnapshotSinkVerdict {
        guard let metadata = message.snapshot?.metadata else {
            return .refuse(reason: "the message has no snapshot")
        }
        guard message.snapshot?.data.isEmpty == true else {
            return .accept(files.incoming.takeDatabase(metadata))
        }
        do throws(IncomingSnapshots<PosixStorage>.Refusal) {
            return .accept(
                try files.incoming.take(metadata, identity: part.identity, offset: part.offset))
        } catch {
            return .refuse(reason: "\(error)")
        }
    }

    func snapshotOffset(of identity: String) -> Int? { files.incoming.offset(of: identity) }
}
