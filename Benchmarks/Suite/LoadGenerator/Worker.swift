internal import CEpoll
internal import Glibc
internal import Synchronization

/// The connections of one thread, which speak one API.
///
/// `run` opens them, and waits for the common start. Then it sends due requests and handles
/// responses until everything is sent and answered, and the watches have their events.
protocol Worker: ~Copyable {
    /// How long watches wait for missing events after the last one.
    static var eventPatience: Nanoseconds { get }
    var share: WorkShare { get set }
    /// Whether a connection can take another request.
    var hasRoom: Bool { get }
    var hasWatches: Bool { get }
    /// The events that this thread's measured writes cause at the watches of all threads.
    var causedEventCount: Int { get }

    /// Connects, and starts the watches. Returns early if the run is stopped.
    mutating func open() throws(BenchError)
    mutating func sendDue(now: Nanoseconds) throws(BenchError)
    mutating func handleEvents(timeout: Nanoseconds) throws(BenchError)
    /// Looks for connections that have timed out.
    mutating func sweep(now: Nanoseconds) throws(BenchError)
}

private let sweepInterval: Nanoseconds = 50_000_000

extension Worker where Self: ~Copyable {
    /// Returns partial results if the run is stopped.
    mutating func run(timelineInterval: Duration? = nil) throws(BenchError) -> Recorder {
        // The default timer slack of 50 µs would count as latency.
        _ = kvd_bench_set_timer_slack(1000)
        try open()
        guard let start = awaitStart() else { return share.recorder }
        share.begin(at: start, timelineInterval: timelineInterval)
        try loop { worker, _ in !worker.share.isSending && worker.share.inFlightCount == 0 }
        let control = share.control
        share.recorder.causedEventCount = causedEventCount
        control.causedEventCount.add(causedEventCount, ordering: .relaxed)
        control.senderCount.subtract(1, ordering: .releasing)
        share.lastEvent = MonotonicClock.now()
        try loop { worker, now in !worker.awaitsEvents(now: now) }
        return share.recorder
    }

    private func awaitStart() -> Nanoseconds? {
        let control = share.control
        control.gauges[share.index].isReady.store(true, ordering: .releasing)
        while control.stopLevel == .no {
            let start = control.start.load(ordering: .acquiring)
            if start != 0 { return start }
            usleep(500)
        }
        return nil
    }

    private mutating func loop(
        until isDone: (borrowing Self, Nanoseconds) -> Bool
    ) throws(BenchError) {
        var nextSweep: Nanoseconds = 0
        while true {
            var now = MonotonicClock.now()
            if now >= nextSweep {
                nextSweep = now + sweepInterval
                try sweep(now: now)
            }
            // The last requests may have become due while this thread slept.
            try sendDue(now: now)
            share.advance(to: now)
            share.publish()
            guard share.control.stopLevel != .leaveNow, !isDone(self, now) else { return }
            let wake = share.wakeTime(now: now, latest: nextSweep, hasRoom: hasRoom)
            now = MonotonicClock.now()
            try handleEvents(timeout: wake > now ? wake - now : 0)
        }
    }

    private func awaitsEvents(now: Nanoseconds) -> Bool {
        let control = share.control
        guard hasWatches else { return false }
        guard control.senderCount.load(ordering: .acquiring) == 0 else { return true }
        return control.sums.events < control.causedEventCount.load(ordering: .relaxed)
            && now - share.lastEvent <= Self.eventPatience
    }
}
