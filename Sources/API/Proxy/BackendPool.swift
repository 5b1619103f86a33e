internal import Addresses
internal import HTTPServer
internal import NIOCore
internal import Platform
internal import Sockets

/// The connections to members, in use or idle. Idle ones are reused.
final class BackendPool {
    enum Problem: Error {
        case failed(String)
        /// `connectionsMax` connections are open.
        case full
    }

    private let eventLoop: any EventLoop
    private let dialer: Dialer
    private let dialTimeout: TimeAmount
    let connectionsMax: Int
    let hasMemoryLimit: Bool
    private var idle: [EndpointURL: [BackendConnection]] = [:]
    private var all: [ObjectIdentifier: BackendConnection] = [:]
    private var dialingCount = 0

    /// How long sent data may stay unacknowledged before the kernel closes a connection. This ends
    /// watches on a machine that has disappeared.
    private static let silenceMax = TimeAmount.seconds(30)
    /// The value for a timeout flag of 0. The kernel's own limit is a few minutes.
    private static let dialNever = TimeAmount.hours(24)

    init(_ configuration: ProxyConfiguration, eventLoop: any EventLoop) {
        self.eventLoop = eventLoop
        dialer = Dialer(
            eventLoop: eventLoop, security: configuration.security,
            silenceMax: Self.silenceMax)
        dialTimeout = configuration.dialTimeout.map { TimeAmount($0) } ?? Self.dialNever
        connectionsMax = configuration.port.connectionsMax
        hasMemoryLimit = configuration.unreadBytesMax != nil
    }

    var count: Int { all.count + dialingCount }

    /// Returns the most recently used idle connection, which is the least likely to be closed by
    /// now.
    func takeIdle(_ url: EndpointURL) -> BackendConnection? {
        while let connection = idle[url]?.popLast() {
            if connection.isOpen { return connection }
        }
        return nil
    }

    /// Opens a connection. `then` is called on the loop, never before `dial` returns.
    func dial(_ url: EndpointURL, then: @escaping (Result<BackendConnection, Problem>) -> Void) {
        if count >= connectionsMax { closeOldestIdle() }
        guard count < connectionsMax else {
            return eventLoop.assumeIsolated().execute { then(.failure(.full)) }
        }
        dialingCount += 1
        dialer.connect(to: url, timeout: dialTimeout).assumeIsolated().whenComplete {
            [self] result in
            dialingCount -= 1
            switch result {
            case .success(let channel): then(adopt(channel, url))
            case .failure(let error): then(.failure(.failed(DialError.text(of: error))))
            }
        }
    }

    private func adopt(
        _ channel: any Channel, _ url: EndpointURL
    ) -> Result<BackendConnection, Problem> {
        let connection = BackendConnection(url, self)
        do {
            try connection.install(on: channel)
        } catch {
            channel.close(promise: nil)
            return .failure(.failed("\(error)"))
        }
        guard channel.isActive else { return .failure(.failed("it ended the connection")) }
        all[ObjectIdentifier(connection)] = connection
        return .success(connection)
    }

    func giveBack(_ connection: BackendConnection) {
        connection.becomeIdle(at: Int64(NIODeadline.now().uptimeNanoseconds))
        idle[connection.url, default: []].append(connection)
    }

    /// Forgets a connection that is closed or about to close.
    func closed(_ connection: BackendConnection) {
        all[ObjectIdentifier(connection)] = nil
        removeIdle(connection)
    }

    private func removeIdle(_ connection: BackendConnection) {
        guard let position = idle[connection.url]?.lastIndex(where: { $0 === connection }) else {
            return
        }
        idle[connection.url]?.remove(at: position)
    }

    private func closeOldestIdle() {
        // Each list begins with its oldest connection.
        let firsts = idle.values.compactMap(\.first)
        guard let oldest = firsts.min(by: { $0.idleSince < $1.idleSince }) else { return }
        oldest.close()
    }

    /// Closes connections that were idle for too long or lead to former members.
    func closeUnused(endpoints: [EndpointURL]) {
        let latest =
            Int64(NIODeadline.now().uptimeNanoseconds) - ProxyConfiguration.idleMax.inNanoseconds
        for (url, connections) in idle {
            let isKnown = endpoints.contains(url)
            for connection in connections where !isKnown || connection.idleSince < latest {
                connection.close()
            }
            if idle[url]?.isEmpty == true { idle[url] = nil }
        }
    }

    func closeAll() {
        for connection in all.values { connection.close() }
    }
}
