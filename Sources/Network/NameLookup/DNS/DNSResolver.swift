package import NIOCore
import NIOPosix
import Platform

/// Asks DNS servers, one after the other, until one answers.
///
/// Each question has a random id and its own socket, which is connected to the server and has a
/// port chosen by the kernel. Answers that do not repeat id and question are ignored until the time
/// is up. A truncated answer is requested again over TCP. Blocks the calling thread, so do not call
/// it on an event loop. Source: RFC 1035 §4.2, RFC 5452.
package struct DNSResolver: Sendable {
    private let settings: ResolverSettings
    private let eventLoop: any EventLoop

    /// - Parameter eventLoop: nil for one of NIO's shared group.
    package init(_ settings: ResolverSettings, eventLoop: (any EventLoop)? = nil) {
        precondition(!settings.servers.isEmpty, "a resolver needs a server")
        self.settings = settings
        self.eventLoop = eventLoop ?? MultiThreadedEventLoopGroup.singleton.next()
    }

    /// - Parameter name: the service's name, which is also tried in the domains of the search list.
    package func targets(of name: String) throws(DNSError) -> [ServiceTarget] {
        try search(.srv, name).compactMap { record in
            // An empty target means that the service is not available (RFC 2782).
            guard case .service(let priority, let weight, let port, let target) = record,
                !target.isRoot
            else { return nil }
            return ServiceTarget(priority: priority, weight: weight, port: port, host: "\(target)")
        }
    }

    /// As `targets(of:)`, for a few services at once.
    package func targets(ofEach names: [String]) -> [Result<[ServiceTarget], DNSError>] {
        let lookups = names.map { name in
            let promise = eventLoop.makePromise(of: Result<[ServiceTarget], DNSError>.self)
            SideThread.run(named: "kvd-lookup") {
                promise.succeed(Result { () throws(DNSError) in try targets(of: name) })
            }
            return promise.futureResult
        }
        return lookups.compactMap { try? $0.wait() }
    }

    /// Returns a host's first address, IPv4 before IPv6 as in etcd.
    func firstAddress(of host: String) -> SocketAddress? {
        for kind in [DNSMessage.Kind.a, .aaaa] {
            for case .address(let bytes) in (try? search(kind, host)) ?? [] {
                return try? SocketAddress(packedIPAddress: ByteBuffer(bytes: bytes), port: 0)
            }
        }
        return nil
    }

    /// Returns all reverse names of an IP address. Source: RFC 1035 §3.5, RFC 3596 §2.5.
    func names(of address: SocketAddress) throws(DNSError) -> [String] {
        let labels: [String]
        // The ranges are `sin_addr` and `sin6_addr`, which only a private module of NIO declares.
        switch address {
        case .v4(let ip):
            let bytes = withUnsafeBytes(of: ip.address) { Array($0[4..<8].reversed()) }
            labels = bytes.map { String($0) } + ["in-addr"]
        case .v6(let ip):
            let bytes = withUnsafeBytes(of: ip.address) { Array($0[8..<24].reversed()) }
            labels = bytes.flatMap { [$0 & 15, $0 >> 4] }.map { String($0, radix: 16) } + ["ip6"]
        case .unixDomainSocket: return []
        }
        return try search(.ptr, labels.joined(separator: ".") + ".arpa.").compactMap {
            if case .pointer(let name) = $0 { "\(name)" } else { nil }
        }
    }

    /// Returns the records of the first name in the search list that has any, or none if `name` is
    /// invalid.
    func search(
        _ kind: DNSMessage.Kind, _ name: String
    ) throws(DNSError) -> [DNSMessage.Record.Content] {
        var fault: DNSError?
        for candidate in settings.candidates(for: name) {
            do throws(DNSError) { return try ask(DNSQuestion(kind, candidate)) } catch {
                // A server that ignores one question would ignore the next, too.
                guard error.code != .silent else { throw error }
                // If no candidate exists, report the name that was asked for.
                let isRequestedName = error.name == DNSName(name)
                if fault == nil || (isRequestedName && fault?.code == .noSuchHost) { fault = error }
            }
        }
        if let fault { throw fault }
        return []
    }

    /// Returns the records that answer `question`, at least one. As in Go, a name without records
    /// of the type counts as `noSuchHost`.
    func ask(_ question: DNSQuestion) throws(DNSError) -> [DNSMessage.Record.Content] {
        var last = DNSError(name: question.name, server: settings.servers[0], code: .silent)
        for _ in 0..<settings.attempts {
            for server in settings.servers {
                do throws(DNSError) { return try ask(question, of: server) } catch {
                    // This is a definite answer, so the other servers are not asked.
                    guard error.code != .noSuchHost else { throw error }
                    last = error
                }
            }
        }
        throw last
    }

    private func ask(
        _ question: DNSQuestion, of server: SocketAddress
    ) throws(DNSError) -> [DNSMessage.Record.Content] {
        var answer = try exchange(question, server, byTCP: false)
        if answer.isTruncated { answer = try exchange(question, server, byTCP: true) }
        let fault: DNSError.Code
        switch answer.responseCode {
        case 0 where answer.isTruncated: fault = .misbehaving("its answer by TCP is truncated")
        case 0 where answer.records.isEmpty: fault = .noSuchHost
        case 0: return answer.records
        case 3: fault = .noSuchHost
        default: fault = .misbehaving("response code \(answer.responseCode)")
        }
        throw DNSError(name: question.name, server: server, code: fault)
    }

    private func exchange(
        _ question: DNSQuestion, _ server: SocketAddress, byTCP: Bool
    ) throws(DNSError) -> DNSMessage {
        let promise = eventLoop.makePromise(of: DNSMessage.self)
        let exchange = DNSExchange(question, id: .random(in: .min ... .max))
        let timeout = TimeAmount(settings.timeout)
        let setUp: @Sendable (any Channel) -> EventLoopFuture<Void> = { channel in
            channel.eventLoop.makeCompletedFuture {
                let pipeline = channel.pipeline.syncOperations
                if byTCP {
                    try pipeline.addHandler(DNSStreamHandler(exchange, promise: promise))
                } else {
                    try pipeline.addHandler(DNSDatagramHandler(exchange, promise: promise))
                }
            }
        }
        let connection =
            byTCP
            ? ClientBootstrap(group: eventLoop).connectTimeout(timeout).channelInitializer(setUp)
                .connect(to: server)
            : DatagramBootstrap(group: eventLoop).channelInitializer(setUp).connect(to: server)
        let timer = eventLoop.scheduleTask(in: timeout) { promise.fail(DNSExchange.Silent()) }
        connection.whenFailure { promise.fail($0) }
        let result = Result { try promise.futureResult.wait() }
        timer.cancel()
        defer { connection.whenSuccess { $0.close(promise: nil) } }
        switch result {
        case .success(let message): return message
        case .failure(let error):
            let code: DNSError.Code =
                error is DNSExchange.Silent ? .silent : .misbehaving("\(error)")
            var failure = DNSError(name: question.name, server: server, code: code)
            if !byTCP { failure.explain(error, at: try? connection.wait().localAddress) }
            throw failure
        }
    }
}
