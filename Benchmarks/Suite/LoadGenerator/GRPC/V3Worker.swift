import NIOCore
import V3Model

/// The connections of one thread to the v3 API. A call counts if its status is OK.
struct V3Worker: Worker {
    static let eventPatience: Nanoseconds = 5_000_000_000

    var share: WorkShare
    private(set) var causedEventCount = 0

    private let plan: V3Plan
    private let client: LoadClient
    private var workload: V3Workload
    private var idle = CircularBuffer<LoadCall>()
    /// The number of each stream of watches, and its link.
    private let streams: [(number: Int, link: Int)]
    private var uncreatedWatchesCount = 0
    private var heardAt: Nanoseconds = 0

    init(_ plan: V3Plan, _ share: WorkShare) throws(BenchError) {
        (self.plan, self.share) = (plan, share)
        workload = V3Workload(plan, worker: share.index)
        let callers = Array(share.own(of: plan.connectionCount))
        streams = Array(zip(share.own(of: workload.watchStreamCount), callers.count...))
        client = try LoadClient(
            plan.servers, links: callers + streams.map { plan.connectionCount + $0.number })
        for _ in 0..<plan.depth {
            for link in callers.indices { idle.append(client.makeCall(link: link)) }
        }
    }

    var hasRoom: Bool { !idle.isEmpty }
    var hasWatches: Bool { !streams.isEmpty }

    mutating func sendDue(now: Nanoseconds) throws(BenchError) {
        while let call = idle.first, let due = share.takeDue(now: now) {
            idle.removeFirst()
            call.reset()
            (call.step, call.scheduledAt) = (workload.next(), due)
            try client.start(call, workload.encode(call))
            if share.inFlightCount == 0 { heardAt = now }
            share.inFlightCount += 1
        }
    }

    mutating func handleEvents(timeout: Nanoseconds) throws(BenchError) {
        let client = client
        try client.poll(timeout: timeout) { call throws(BenchError) in
            heardAt = MonotonicClock.now()
            if call.isStream { try readEvents(of: call) } else { finish(call) }
            try sendDue(now: heardAt)
        }
    }

    func sweep(now: Nanoseconds) throws(BenchError) {
        guard share.inFlightCount + uncreatedWatchesCount > 0,
            now > heardAt + LoadClient.patience.nanosecondsClamped
        else { return }
        throw BenchError(
            .program("the load", reason: "no answer within \(LoadClient.patience)"),
            advice: "Check the server's log.")
    }

    private mutating func finish(_ call: LoadCall) {
        share.inFlightCount -= 1
        idle.append(call)
        if let failure = call.failure { return fail(call, failure) }
        guard let puts = workload.record(call) else { return fail(call, "no key found") }
        let request = InFlightQueue.Request(puts > 0 ? .put : .get, intended: call.scheduledAt)
        share.successCount += 1
        share.recorder.succeeded(request, now: heardAt)
        guard call.scheduledAt >= share.recorder.measureFrom else { return }
        causedEventCount += puts * workload.watchesCount(ofKey: call.step.key)
    }

    /// The server's messages could all differ, so only twenty are told apart.
    private mutating func fail(_ call: LoadCall, _ reason: String) {
        let failures = share.recorder.failures
        let isNamed = failures.count < 20 || failures[.call(reason)] != nil
        share.failureCount += 1
        share.recorder.failed(.call(isNamed ? reason : "others"), now: call.scheduledAt)
        if plan.isPreload { share.dropRemaining() }
    }

    // MARK: - Watches

    mutating func open() throws(BenchError) {
        for (stream, link) in streams {
            let call = client.makeCall(link: link, isStream: true)
            for watch in workload.watches(onStream: stream) {
                call.add(WatchRequest.create(watch))
                uncreatedWatchesCount += 1
            }
            try client.start(call, .watch)
        }
        heardAt = MonotonicClock.now()
        while uncreatedWatchesCount > 0, share.control.stopLevel == .no {
            try handleEvents(timeout: 20_000_000)
            try sweep(now: MonotonicClock.now())
        }
    }

    private mutating func readEvents(of call: LoadCall) throws(BenchError) {
        var refusal = call.code == nil ? nil : call.failure ?? "it ended"
        while let response: WatchResponse = call.takeResponse() {
            if response.canceled { refusal = "canceled: \(response.cancelReason)" }
            if response.compactRevision > 0 { refusal = "it fell behind a compaction" }
            if response.created { uncreatedWatchesCount -= 1 }
            // Another client's value holds no time of this load.
            for time in response.events.compactMap(V3Workload.scheduledTime) where time <= heardAt {
                if share.recorder.event(written: time, now: heardAt) { share.lastEvent = heardAt }
            }
        }
        call.unread.discardReadBytes()
        guard let refusal else { return }
        throw BenchError(
            .watchRefused(url: plan.servers.urls.joined(separator: ", "), reason: refusal),
            advice: "Check the server's log, and --user if auth is on.")
    }
}
