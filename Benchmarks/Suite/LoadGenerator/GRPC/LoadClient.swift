import NIOCore
import NIOSSL
import V3Model

/// The connections of one thread, spread over the servers' URLs.
final class LoadClient {
    enum Method: Int, CaseIterable {
        case put, range, txn, watch, status, authenticate, compact
        case userAdd, roleAdd, userGrantRole, roleGrantPermission, authEnable

        var path: String {
            switch self {
            case .put: "/etcdserverpb.KV/Put"
            case .range: "/etcdserverpb.KV/Range"
            case .txn: "/etcdserverpb.KV/Txn"
            case .watch: "/etcdserverpb.Watch/Watch"
            case .status: "/etcdserverpb.Maintenance/Status"
            case .authenticate: "/etcdserverpb.Auth/Authenticate"
            case .compact: "/etcdserverpb.KV/Compact"
            case .userAdd: "/etcdserverpb.Auth/UserAdd"
            case .roleAdd: "/etcdserverpb.Auth/RoleAdd"
            case .userGrantRole: "/etcdserverpb.Auth/UserGrantRole"
            case .roleGrantPermission: "/etcdserverpb.Auth/RoleGrantPermission"
            case .authEnable: "/etcdserverpb.Auth/AuthEnable"
            }
        }
    }

    /// How long a load waits for a server that answers nothing.
    static let patience = Duration.seconds(60)

    private let poller: Poller
    private let room = UnsafeMutableRawBufferPointer.allocate(byteCount: 256 << 10, alignment: 1)
    private var links: [GRPCLink] = []
    private var flushesDue: [Int] = []
    /// Indexed by `Method.rawValue`.
    private var headers: [CallHeaders] = []
    /// libnghttp2 points to these, also after their run has given up on them.
    private var calls: [LoadCall] = []

    /// Connects, and logs in if the servers have a user.
    ///
    /// - Parameter numbers: of the connections within the load. They choose the URLs.
    init(_ servers: V3Servers, links numbers: [Int]) throws(BenchError) {
        poller = try Poller()
        guard !servers.urls.isEmpty else {
            throw BenchError(.badURL(""), advice: "Give at least one client URL.")
        }
        let isSecure = servers.urls.contains { $0.hasPrefix("https://") }
        let tls = isSecure ? try TLSTunnel.context(for: servers) : nil
        for (index, number) in numbers.enumerated() {
            links.append(try GRPCLink(url: servers.urls[number % servers.urls.count], tls: tls))
            poller.add(links[index].descriptor, token: index, forWriting: false)
            scheduleFlush(index)
        }
        setHeaders(token: nil)
        guard let words = servers.user?.split(separator: ":", maxSplits: 1) else { return }
        let login = AuthenticateRequest(
            name: String(words.first ?? ""), password: String(words.dropFirst().first ?? ""))
        setHeaders(token: (try call(.authenticate, login) as AuthenticateResponse).token)
    }

    deinit { room.deallocate() }

    private func setHeaders(token: String?) {
        headers = Method.allCases.map {
            CallHeaders(path: $0.path, isSecure: links.first?.isSecure == true, token: token)
        }
    }

    func makeCall(link: Int, isStream: Bool = false) -> LoadCall {
        let call = LoadCall(link: link, isStream: isStream)
        calls.append(call)
        return call
    }

    /// Sends the call's requests with the next `poll`.
    func start(_ call: LoadCall, _ method: Method) throws(BenchError) {
        let link = links[call.link]
        guard link.session.start(call, headers[method.rawValue]) else {
            throw link.failure("it takes no further calls")
        }
        scheduleFlush(call.link)
    }

    /// Makes one call on the first link, while no other is in flight. Throws for any error.
    func call<Response: WireMessage>(
        _ method: Method, _ request: some WireMessage, within patience: Duration = patience
    ) throws(BenchError) -> Response {
        let call = makeCall(link: 0)
        call.add(request)
        try start(call, method)
        let end = MonotonicClock.now() + patience.nanosecondsClamped
        while call.code == nil, MonotonicClock.now() < end {
            try poll(timeout: 100_000_000) { _ in }
        }
        guard call.failure == nil, let response: Response = call.takeResponse() else {
            throw BenchError(
                .program(method.path, reason: call.failure ?? "no response"),
                advice: "Check the server's log, and --user if auth is on.")
        }
        return response
    }

    /// Sends what is due, waits for input, and passes on each call that has ended and each stream
    /// that has new bytes.
    func poll(
        timeout: Nanoseconds, _ take: (LoadCall) throws(BenchError) -> Void
    ) throws(BenchError) {
        try flush()
        for event in 0..<poller.wait(timeout: timeout) {
            let index = poller[event].token
            let link = links[index]
            if poller[event].isReadable { try link.read(using: room) }
            while let call = link.session.ready.popLast() { try take(call) }
            // The server works on these calls while the other links are read.
            scheduleFlush(index)
            try flush()
        }
    }

    private func scheduleFlush(_ index: Int) {
        if !exchange(&links[index].isFlushDue, with: true) { flushesDue.append(index) }
    }

    private func flush() throws(BenchError) {
        while let index = flushesDue.popLast() {
            let link = links[index]
            link.isFlushDue = false
            try link.flush()
            guard link.hasUnsent != link.waitsForRoom else { continue }
            link.waitsForRoom = link.hasUnsent
            poller.change(link.descriptor, token: index, forWriting: link.hasUnsent)
        }
    }
}
