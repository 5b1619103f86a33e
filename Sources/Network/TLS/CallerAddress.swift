internal import NIOCore
internal import NameLookup
internal import TextFormats

/// Compares the address of a caller with the names in its certificate, by the rule of etcd 3.
///
///     no addresses and no DNS names                     any caller
///     an address                                        that address
///     a DNS name                                        the addresses that it resolves to
///     a DNS name, also with a wildcard                  an address with it among its reverse names
struct CallerAddress: Sendable {
    enum Verdict: Equatable {
        case named
        case unnamed
        /// No name fits, but DNS has not told all.
        case undecided(LookupError)
    }

    let text: String
    var hosts = NameLookup.hosts
    var reverseNames = NameLookup.reverseNames
    /// A member gives its call up after five seconds. A later result serves its next call.
    var timeout = TimeAmount.seconds(4)

    private static let namesMax = 100

    /// The future is complete at once unless DNS names have to be looked up.
    func verdict(on certificate: CertificateFacts, _ loop: any EventLoop) -> EventLoopFuture<
        Verdict
    > {
        if certificate.addresses.contains(text) { return loop.makeSucceededFuture(.named) }
        guard !certificate.dnsNames.isEmpty else {
            return loop.makeSucceededFuture(certificate.addresses.isEmpty ? .named : .unnamed)
        }
        return verdict(on: certificate.dnsNames.prefix(Self.namesMax).map { $0.lowercased() }, loop)
    }

    /// Repeats the lookup that has fitted last time. Without one, it makes all lookups at once.
    func verdict(on names: [String], _ loop: any EventLoop) -> EventLoopFuture<Verdict> {
        let deadline = NIODeadline.now() + timeout
        let plain = names.filter { !$0.hasPrefix("*.") }
        let isOwn: @Sendable ([SocketAddress]) -> Bool = { $0.contains { $0.ipAddress == text } }
        let fits: @Sendable ([String]) -> Bool = { $0.contains { Self.isOne($0, of: names) } }
        var repeated: [EventLoopFuture<Bool>] = []
        if let host = plain.first(where: { hosts.lastOutcome(of: $0)?.map(isOwn) == .success(true) }
        ) {
            repeated = [hosts.lookUp(host, by: deadline, on: loop).map(isOwn)]
        } else if reverseNames.lastOutcome(of: text)?.map(fits) == .success(true) {
            repeated = [reverseNames.lookUp(text, by: deadline, on: loop).map(fits)]
        }
        return Self.firstFit(repeated, on: loop).flatMap { verdict in
            guard verdict != .named else { return loop.makeSucceededFuture(verdict) }
            let forward = plain.map { hosts.lookUp($0, .newest, by: deadline, on: loop).map(isOwn) }
            let reverse = reverseNames.lookUp(text, .newest, by: deadline, on: loop).map(fits)
            return Self.firstFit(forward + [reverse], on: loop)
        }
    }

    private static func isOne(_ own: String, of names: [String]) -> Bool {
        names.contains { $0 == own || ($0.hasPrefix("*.") && own.hasSuffix($0.dropFirst())) }
    }

    private static func firstFit(
        _ lookups: [EventLoopFuture<Bool>], on loop: any EventLoop
    ) -> EventLoopFuture<Verdict> {
        // A promise keeps its first result.
        let promise = loop.makePromise(of: Verdict.self)
        let ends = lookups.map { $0.map { if $0 { promise.succeed(.named) } } }
        EventLoopFuture.whenAllComplete(ends, on: loop).whenSuccess { results in
            for case .failure(let error as LookupError) in results where error.code != .noSuchHost {
                promise.succeed(.undecided(error))
            }
            promise.succeed(.unnamed)
        }
        return promise.futureResult
    }
}

extension CallerAddress {
    /// Returns nil unless the channel has an IP address at its other end.
    init?(of channel: any Channel) {
        guard let text = channel.remoteAddress?.ipAddress?.withoutIPv4Mapping else { return nil }
        self.init(text: text)
    }
}
