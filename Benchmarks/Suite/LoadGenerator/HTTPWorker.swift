/// The connections of one thread to the v2 API.
///
/// They share one send and one receive buffer, which therefore stay in the CPU cache. This is a
/// struct because the compiler then checks exclusive access, which classes check at run time.
struct HTTPWorker: Worker, ~Copyable {
    let plan: BenchPlan
    var share: WorkShare
    let poller: Poller
    var loads: [LoadConnection] = []
    var watches: [WatchConnection] = []
    let receiveRoom: UnsafeMutableRawBufferPointer
    let sendRoom: UnsafeMutableRawBufferPointer
    var workload: Workload
    /// The connection at which the next search for room begins.
    var cursor = 0
    /// The first connection that could not be opened before the start.
    var openingError: BenchError?

    static let receiveRoomBytes = 256 << 10
    static let sendRoomBytes = 256 << 10
    static let reconnectPause: Nanoseconds = 100_000_000
    static let openingTimeout: Nanoseconds = 10_000_000_000
    static let eventPatience: Nanoseconds = 1_000_000_000
    private static let connectingCountMax = 128

    init(_ plan: BenchPlan, _ share: WorkShare) throws(BenchError) {
        self.plan = plan
        self.share = share
        poller = try Poller()
        workload = Workload(plan, worker: share.index, workerCount: plan.threadCount)
        for number in share.own(of: plan.connectionCount) {
            let endpoint = plan.endpoints[number % plan.endpoints.count]
            loads.append(LoadConnection(plan, endpoint: endpoint, token: loads.count))
        }
        for number in share.own(of: plan.watcherCount) {
            let endpoint = plan.endpoints[number % plan.endpoints.count]
            let token = loads.count + watches.count
            watches.append(WatchConnection(plan, endpoint: endpoint, token: token))
        }
        let requestBytesMax = loads.flatMap(\.templates).map(\.sizeBytes).max() ?? 0
        sendRoom = .allocate(byteCount: max(Self.sendRoomBytes, requestBytesMax), alignment: 16)
        receiveRoom = .allocate(byteCount: Self.receiveRoomBytes, alignment: 16)
    }

    deinit {
        for load in loads { load.link.close(retryAt: .max) }
        for watch in watches { watch.link.close(retryAt: .max) }
        sendRoom.deallocate()
        receiveRoom.deallocate()
    }

    var hasRoom: Bool { share.inFlightCount < loads.count * plan.pipelineDepth }
    var hasWatches: Bool { !watches.isEmpty }
    var causedEventCount: Int { share.recorder.successCount * plan.watcherCount }

    // MARK: Opening

    mutating func open() throws(BenchError) {
        let begin = MonotonicClock.now()
        while true {
            let now = MonotonicClock.now()
            if share.control.stopLevel != .no { return }
            try startConnectingSome(now: now)
            let isReady = loads.allSatisfy(\.link.isOpen) && watches.allSatisfy(\.isWatching)
            if isReady { return }
            if now - begin > Self.openingTimeout {
                let link = links.first { !$0.isOpen } ?? watches.first { !$0.isWatching }?.link
                guard let link else { preconditionFailure("not ready, so something is missing") }
                throw .noConnection(link.endpoint, "timed out")
            }
            handleEvents(timeout: 20_000_000)
            if let openingError { throw openingError }
        }
    }

    private var links: [Link] { loads.map(\.link) + watches.map(\.link) }

    /// Limits concurrent connects, so that the server's accept queue does not overflow.
    private mutating func startConnectingSome(now: Nanoseconds) throws(BenchError) {
        var room = Self.connectingCountMax
        for link in links {
            if case .connecting = link.phase { room -= 1 }
        }
        for link in links where room > 0 {
            guard case .closed = link.phase else { continue }
            try link.startConnecting(poller, now: now)
            room -= 1
        }
    }

    // MARK: Running

    mutating func handleEvents(timeout: Nanoseconds) {
        let count = poller.wait(timeout: timeout)
        for number in 0..<count {
            let event = poller[number]
            if event.token < loads.count {
                handle(event, loads[event.token])
            } else {
                handle(event, watches[event.token - loads.count])
            }
        }
    }

    /// Closes connections that have timed out and reopens lost ones.
    mutating func sweep(now: Nanoseconds) {
        let timeout = plan.answerTimeout.nanosecondsClamped
        for load in loads {
            switch load.link.phase {
            case .open:
                if !load.inFlight.isEmpty, now > load.link.lastProgress + timeout {
                    lose(load, .timedOut, now: now)
                }
            case .connecting(let since):
                if now > since + timeout { lose(load, .connectionLost, now: now) }
            case .closed(let retryAt):
                if now >= retryAt { reconnect(load.link, now: now) }
            }
        }
        for watch in watches {
            switch watch.link.phase {
            case .open: break
            case .connecting(let since):
                if now > since + timeout { lose(watch, now: now) }
            case .closed(let retryAt):
                if now >= retryAt { reconnect(watch.link, now: now) }
            }
        }
    }

    mutating func reconnect(_ link: Link, now: Nanoseconds) {
        do throws(BenchError) {
            try link.startConnecting(poller, now: now)
        } catch {
            link.close(retryAt: now + Self.reconnectPause)
        }
    }
}
