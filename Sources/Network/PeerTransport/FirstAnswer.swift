internal import Addresses
internal import NIOCore
internal import Sockets

/// Sends the same request to several servers in order, until one succeeds.
///
/// The next server is asked when one fails, or after `attemptDelay`. Earlier requests go on
/// meanwhile, so a server that drops packets costs one delay instead of the time limit:
///
///     first   ─────────────────────────────────✗ time limit
///     second        ────────────────────────────
///     third               ───✓ the result, 2 × attemptDelay after the start
///
/// Later answers are dropped. Runs on one event loop, until the last request has ended.
final class FirstAnswer<Value: Sendable> {
    private var rest: ArraySlice<EndpointURL>
    private let ask: (EndpointURL) -> EventLoopFuture<Value>
    private let promise: EventLoopPromise<Value>
    private let eventLoop: any EventLoop
    private var pendingCount = 0
    private var isOver = false

    private static var attemptDelay: TimeAmount { .milliseconds(250) }
    private static var pendingMax: Int { 8 }

    init(
        of urls: [EndpointURL], _ promise: EventLoopPromise<Value>, on eventLoop: any EventLoop,
        ask: @escaping (EndpointURL) -> EventLoopFuture<Value>
    ) {
        (rest, self.promise, self.eventLoop) = (urls[...], promise, eventLoop)
        self.ask = ask
    }

    func start() {
        guard !rest.isEmpty else {
            return promise.fail(HTTPCallError(url: nil, problem: "there is no URL to ask"))
        }
        askNext()
    }

    private func askNext() {
        guard !isOver, pendingCount < Self.pendingMax, let url = rest.popFirst() else { return }
        pendingCount += 1
        let timer = eventLoop.assumeIsolated().scheduleTask(in: Self.attemptDelay) { [self] in
            askNext()
        }
        ask(url).assumeIsolated().whenComplete { [self] result in
            timer.cancel()
            pendingCount -= 1
            ended(result)
        }
    }

    private func ended(_ result: Result<Value, any Error>) {
        guard !isOver else { return }
        switch result {
        case .success(let value):
            isOver = true
            promise.succeed(value)
        case .failure(let error):
            askNext()
            guard pendingCount == 0 else { return }
            isOver = true
            promise.fail(error)
        }
    }
}
