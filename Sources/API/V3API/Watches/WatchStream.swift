import ClientPort
import DequeModule
import GRPCServer
import NIOCore
import Platform
import StateMachine
import V3Model
import V3Store

/// One call of `Watch`, which carries any number of watchers.
///
/// Clients pair `created` responses with their requests by order, so a request waits for the one
/// before it. A client that does not read its responses gets no further request read.
final class WatchStream: CallHandler, WatchReceiver {
    /// Stands for no watcher, and in a progress response for all.
    private static let noID: Int64 = -1

    let backlog = Backlog()
    private let call: any Call
    private let v3: V3Loop
    private let hub: WatchHub
    private(set) var watchers: [Int64: Watcher] = [:]
    /// Watchers that have lost their history. They keep their ID until the client cancels them.
    private var lostCount = 0
    private var nextID: Int64 = 0
    private var requests = Deque<WatchRequest>()
    private var isCreating = false
    private var isHandling = false
    private var progress = StreamProgress()
    private var isProgressWanted = false
    private var isObservingHub = false
    private var noticeTimer: Scheduled<Void>?

    init(_ call: any Call, _ v3: V3Loop, _ hub: WatchHub) {
        (self.call, self.v3, self.hub) = (call, v3, hub)
    }

    // MARK: - The call

    func receive(_ message: UnsafeRawBufferPointer) {
        do { requests.append(try v3.decode(message)) } catch { return call.finish(error) }
        handleRequests()
    }

    func requestsEnded() {}

    func becameWritable() {
        hub.resume(self)
        handleRequests()
    }

    func stop() { call.finish(V3Error.stopped) }

    func ended() {
        for watcher in watchers.values { release(watcher) }
        (watchers, requests) = ([:], [])
        v3.traffic?.remove(self)
        noticeTimer.take()?.cancel()
    }

    // MARK: - Requests

    private func handleRequests() {
        guard !isHandling else { return }
        isHandling = true
        while !isCreating, call.isWritable, let request = requests.popFirst() {
            switch request {
            case .create(let creation): identify(for: creation)
            case .cancel(let cancellation): cancel(cancellation.watchID)
            case .progress: requestProgress()
            case .empty: break
            }
        }
        isHandling = false
        call.isReadingPaused = !requests.isEmpty
    }

    private func identify(for request: WatchCreateRequest) {
        isCreating = true
        v3.identify(call) { [self] caller in
            v3.readOutline(isSerializable: true, for: call) { [self] outline in
                if call.isOpen { create(request, by: caller, in: outline) }
                isCreating = false
                handleRequests()
            }
        }
    }

    private func create(
        _ request: WatchCreateRequest, by caller: Result<Caller, V3Error>, in outline: V3Outline
    ) {
        let revision = outline.revision
        var response = WatchResponse(header: v3.header(revision: revision), created: true)
        do {
            let span = try admit(request, by: caller, of: outline.users)
            response.watchID = request.watchID == 0 ? takeID() : request.watchID
            add(request, as: response.watchID, span: span, storeRevision: revision)
            if watchers.count == 1 {
                v3.traffic?.add(self, of: call, (try? caller.get()) ?? Caller())
            }
        } catch {
            (response.watchID, response.canceled) = (Self.noID, true)
            response.cancelReason = error.reason
        }
        call.send(response)
    }

    private func admit(
        _ request: WatchCreateRequest, by caller: Result<Caller, V3Error>, of users: UserTable
    ) throws(WatchRefusal) -> KeySpan {
        guard request.startRevision >= 0 else { throw .negativeStart }
        let key = request.key.isEmpty ? [0] : request.key
        do {
            try users.authorize(
                reading: KeyRange(key: key, end: request.rangeEnd), by: caller.get())
        } catch {
            (call as? AuditedCall)?.refuse(request, by: caller, with: error)
            throw WatchRefusal(error)
        }
        let span = KeySpan(key: key, end: request.rangeEnd)
        guard !span.isEmpty else { throw .emptyRange }
        guard request.watchID == 0 || watchers[request.watchID] == nil else { throw .duplicateID }
        guard request.watchID != Self.noID else { throw .reservedID }
        do { try v3.member.watchQuota.acquire(for: span) } catch { throw WatchRefusal(error) }
        return span
    }

    private func takeID() -> Int64 {
        while watchers[nextID] != nil { nextID += 1 }
        defer { nextID += 1 }
        return nextID
    }

    private func add(
        _ request: WatchCreateRequest, as id: Int64, span: KeySpan, storeRevision: Int64
    ) {
        let filter = EventFilter(
            span: span, wantsPuts: !request.filters.contains(.noPut),
            wantsDeletions: !request.filters.contains(.noDelete), wantsPrevious: request.prevKv)
        let start = request.startRevision
        let watcher = Watcher(
            id: id, filter, from: start == 0 ? storeRevision + 1 : start, for: self,
            fragmentBytesMax: request.fragment ? fragmentBytesMax : .max)
        watchers[id] = watcher
        hub.add(watcher)
        progress.add(
            id, start: start, storeRevision: storeRevision, wantsNotices: request.progressNotify)
        scheduleNotices()
    }

    /// A fragment is smaller than the largest request. The other fields take less than 64 bytes.
    private var fragmentBytesMax: Int { v3.member.settings.requestBytesMax + (512 << 10) - 64 }

    private func cancel(_ id: Int64) {
        guard let watcher = watchers.removeValue(forKey: id) else { return }
        if watcher.feed == nil { lostCount -= 1 }
        // A client may go on with a new watcher after this revision.
        let revision = min(watcher.completed ?? .max, v3.outline.revision)
        release(watcher)
        progress.remove(id)
        call.send(WatchResponse(header: v3.header(revision: revision), watchID: id, canceled: true))
    }

    private func release(_ watcher: Watcher) {
        hub.remove(watcher)
        v3.member.watchQuota.release(for: watcher.filter.span)
    }

    // MARK: - Events

    var isWritable: Bool { call.isWritable }

    func receive(_ batch: EventBatch, for watcher: Watcher, revision: Int64) {
        progress.recordEvents(of: watcher.id, revision: revision)
        batch.send(
            as: WatchResponse(header: v3.header(revision: revision), watchID: watcher.id),
            filter: watcher.filter, on: call)
        if batch.holdsHistory { holdHistory() }
    }

    func holdHistory() { call.limitStall() }

    func lose(_ watcher: Watcher, compactRevision: Int64) {
        lostCount += 1
        progress.limit(to: v3.outline.revision)
        call.send(
            WatchResponse(
                header: v3.header(revision: 0), watchID: watcher.id, canceled: true,
                compactRevision: compactRevision))
    }

    // MARK: - Progress

    private func requestProgress() {
        progress.require(v3.outline.revision)
        isProgressWanted = true
        answerProgress()
    }

    /// As in etcd, there is no answer if a watcher is behind. The request waits only for the hub to
    /// reach the store. A hub without watchers gets there without a round, so each request looks.
    private func answerProgress() {
        guard exchange(&isProgressWanted, with: false), !watchers.isEmpty,
            backlog.watchersCount == 0, lostCount == 0
        else { return }
        let revision = hub.completed
        guard progress.canAnswer(with: revision) else {
            isProgressWanted = true
            return observeHub()
        }
        guard !progress.hasStart(after: revision) else { return }
        call.send(WatchResponse(header: v3.header(revision: revision), watchID: Self.noID))
    }

    private func observeHub() {
        guard !exchange(&isObservingHub, with: true) else { return }
        hub.afterNextRound { [weak self] in
            self?.isObservingHub = false
            self?.answerProgress()
        }
    }

    /// Streams that began together get different intervals, so that their notices spread out.
    private func scheduleNotices() {
        guard noticeTimer == nil, progress.hasSubscribers else { return }
        let interval = TimeAmount(v3.member.settings.progressInterval).nanoseconds
        var random = SplitMix64(seed: UInt64(bitPattern: v3.loop.clock.monotonic))
        let delay = TimeAmount.nanoseconds(
            interval + .random(in: 0...interval / 10, using: &random))
        noticeTimer = v3.loop.eventLoop.assumeIsolated().scheduleTask(in: delay) { [self] in
            noticeTimer = nil
            sendNotices()
            scheduleNotices()
            v3.loop.flush()
        }
    }

    private func sendNotices() {
        let revision = hub.completed
        let idle = progress.endInterval(at: revision)
        guard call.isWritable else { return }
        let header = v3.header(revision: revision)
        for id in idle {
            guard let watcher = watchers[id], hub.isLive(watcher), watcher.next - 1 <= revision
            else { continue }
            call.send(WatchResponse(header: header, watchID: id))
        }
    }
}
