internal import CEpoll
internal import Glibc
internal import Synchronization

/// A thread of the generator, with its connections, its share of the work and its results.
///
/// `openAll()` connects and starts the watches. From the common start time on, the loop sends due
/// requests, waits for events and handles answers, until everything is sent and answered. All
/// connections share one send and one receive buffer, which therefore stay in the CPU cache. This
/// is a struct because the compiler then checks exclusive access, which classes check at run time.
struct Worker: ~Copyable {
    let plan: BenchPlan
    let control: RunControl
    let gauge: WorkerGauge
    let poller: Poller
    var loads: [LoadConnection] = []
    var watches: [WatchConnection] = []
    let receiveRoom: UnsafeMutableRawBufferPointer
    let sendRoom: UnsafeMutableRawBufferPointer
    var workload: Workload
    var pacer = Pacer(start: 0, end: 0, ratePerSecond: nil)
    var recorder = Recorder(measureFrom: .max)
    /// The number of unanswered requests on all load connections.
    var inFlightCount = 0
    /// Successful and failed requests, measured or not.
    var successCount = 0
    var failureCount = 0
    /// The number of requests that may still be sent after the warm-up.
    var remainingShare: Int
    /// The connection at which the next search for room begins.
    var cursor = 0
    var isStopping = false
    var lastEvent: Nanoseconds = 0
    /// The first connection that could not be opened before the start.
    var openingError: BenchError?
    private let index: Int

    static let receiveRoomBytes = 256 << 10
    static let sendRoomBytes = 256 << 10
    static let reconnectPause: Nanoseconds = 100_000_000
    static let sweepInterval: Nanoseconds = 50_000_000
    static let openingTimeout: Nanoseconds = 10_000_000_000
    /// How long watchers wait for missing events after the last write.
    static let eventPatience: Nanoseconds = 1_000_000_000
    private static let connectingCountMax = 128

    init(_ plan: BenchPlan, index: Int, control: RunControl) throws(BenchError) {
        precondition(index < plan.threadCount)
        self.plan = plan
        self.index = index
        self.control = control
        gauge = control.gauges[index]
        poller = try Poller()
        workload = Workload(plan, worker: index, workerCount: plan.threadCount)
        switch plan.limit {
        case .duration: remainingShare = .max
        case .requests(let count):
            remainingShare = count / plan.threadCount + (index < count % plan.threadCount ? 1 : 0)
        }
        for number in stride(from: index, to: plan.connectionCount, by: plan.threadCount) {
            let endpoint = plan.endpoints[number % plan.endpoints.count]
            loads.append(LoadConnection(plan, endpoint: endpoint, token: loads.count))
        }
        for number in stride(from: index, to: plan.watcherCount, by: plan.threadCount) {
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

    /// Runs the worker until the end of the run. Returns early with partial results if told to
    /// stop.
    mutating func run() throws(BenchError) -> Recorder {
        // The default timer slack of 50 µs would count as latency.
        _ = kvd_bench_set_timer_slack(1000)
        try openAll()
        gauge.isReady.store(true, ordering: .releasing)
        guard let start = awaitStart() else { return recorder }
        runLoop(start: start)
        return recorder
    }

    // MARK: Opening

    private mutating func openAll() throws(BenchError) {
        let begin = MonotonicClock.now()
        while true {
            let now = MonotonicClock.now()
            if control.stopLevel != .no { return }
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

    private func awaitStart() -> Nanoseconds? {
        while control.stopLevel == .no {
            let start = control.start.load(ordering: .acquiring)
            if start != 0 { return start }
            usleep(500)
        }
        return nil
    }

    // MARK: The loop

    private mutating func runLoop(start: Nanoseconds) {
        let measureFrom = start + plan.warmup.nanosecondsClamped
        var end = Nanoseconds.max
        if case .duration(let duration) = plan.limit {
            end = measureFrom + duration.nanosecondsClamped
        }
        let interval = plan.timelineInterval?.nanosecondsClamped ?? 0
        recorder = Recorder(
            measureFrom: measureFrom, timelineInterval: interval,
            timelineCount: interval > 0 && end < .max
                ? Int((end - measureFrom + interval - 1) / interval) : 0)
        pacer = Pacer(
            start: start, end: end, ratePerSecond: plan.ratePerSecond, worker: index,
            workerCount: plan.threadCount)
        var nextSweep = start
        var cpuFrom: Nanoseconds?
        var sendingEnded: Nanoseconds?
        while true {
            let now = MonotonicClock.now()
            isStopping = control.stopLevel != .no
            if cpuFrom == nil, now >= measureFrom { cpuFrom = MonotonicClock.threadCPU() }
            if now >= nextSweep {
                nextSweep = now + Self.sweepInterval
                sweep(now: now)
            }
            if sendingEnded == nil, isStopping || remainingShare == 0 || now >= end {
                // A run with a number of requests sends all of them. A timed run may leave some.
                if !isStopping, remainingShare > 0 {
                    recorder.unsentCount = pacer.overdueCount(now: end)
                }
                if let cpuFrom { recorder.cpu = MonotonicClock.threadCPU() - cpuFrom }
                sendingEnded = now
                // Connections that reopen later must not send.
                isStopping = true
            }
            if let sendingEnded {
                isStopping = true
                if isOver(now: now, sendingEnded: sendingEnded) { break }
            } else {
                sendDue(now: now)
            }
            publish()
            handleEvents(timeout: timeout(now: MonotonicClock.now(), end: end))
        }
        publish()
    }

    private var hasReportedEnd = false

    private mutating func isOver(now: Nanoseconds, sendingEnded: Nanoseconds) -> Bool {
        if control.stopLevel == .leaveNow { return true }
        if inFlightCount > 0 { return false }
        if !hasReportedEnd {
            hasReportedEnd = true
            control.measuredWriteCount.add(recorder.successCount, ordering: .relaxed)
            control.senderCount.subtract(1, ordering: .releasing)
            lastEvent = max(lastEvent, now)
        }
        if watches.isEmpty { return true }
        guard control.senderCount.load(ordering: .acquiring) == 0 else { return false }
        let owed = control.measuredWriteCount.load(ordering: .relaxed) * watches.count
        return recorder.eventCount >= owed || now - lastEvent > Self.eventPatience
    }

    private func timeout(now: Nanoseconds, end: Nanoseconds) -> Nanoseconds {
        var until = now + Self.sweepInterval
        if end > now { until = min(until, end) }
        let hasSlot = inFlightCount < loads.count * plan.pipelineDepth
        if !isStopping, pacer.isOpenLoop || now < control.start.load(ordering: .relaxed),
            hasSlot, let due = pacer.nextDue
        {
            until = min(until, due)
        }
        return until > now ? until - now : 0
    }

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
    private mutating func sweep(now: Nanoseconds) {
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

    private func publish() {
        gauge.successCount.store(successCount, ordering: .relaxed)
        gauge.failureCount.store(failureCount, ordering: .relaxed)
        gauge.eventCount.store(recorder.eventCount, ordering: .relaxed)
    }
}
