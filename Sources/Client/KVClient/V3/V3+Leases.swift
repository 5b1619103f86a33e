package import V3Model

extension KVClient.V3 {
    public struct LeaseID: RawRepresentable, Hashable, Sendable, CustomStringConvertible {
        public let rawValue: Int64
        /// Known if the id is from a `Lease`. It limits the first renewal.
        fileprivate var ttl: Duration?

        public init(rawValue: Int64) { self.rawValue = rawValue }

        public static func == (left: Self, right: Self) -> Bool { left.rawValue == right.rawValue }

        public func hash(into hasher: inout Hasher) { hasher.combine(rawValue) }

        /// In hexadecimal, as etcdctl shows it.
        public var description: String {
            let digits = String(rawValue.magnitude, radix: 16)
            let sign = rawValue < 0 ? "-" : ""
            return sign + String(repeating: "0", count: max(0, 16 - sign.count - digits.count))
                + digits
        }
    }

    /// A time to live that keys share. They are deleted together when it ends.
    public struct Lease: Equatable, Sendable {
        public let id: LeaseID
        /// The time that the lease has after each renewal.
        public let ttl: Duration
        public let remaining: Duration
        /// Its keys, if they were asked for.
        public let keys: [Bytes]

        init(id: Int64, ttl: Int64, remaining: Int64, keys: [[UInt8]] = []) {
            var id = LeaseID(rawValue: id)
            id.ttl = Self.renewalLimit(ttl: ttl)
            (self.id, self.keys) = (id, keys.map { Bytes($0) }.sorted())
            (self.ttl, self.remaining) = (.seconds(ttl), .seconds(remaining))
        }

        /// A longer time could overflow the clock.
        fileprivate static func renewalLimit(ttl: Int64) -> Duration { .seconds(min(ttl, 86_400)) }
    }

    /// Makes a lease. `ttl` is rounded up to seconds, and to the cluster's minimum.
    public func grantLease(ttl: Duration) async throws(V3ClientError) -> Lease {
        let (whole, fraction) = min(ttl, .seconds(Int64.max - 1)).components
        let request = LeaseGrantRequest(ttl: whole + (fraction > 0 ? 1 : 0))
        let granted: LeaseGrantResponse = try await write("lease/grant", request)
        return Lease(id: granted.id, ttl: granted.ttl, remaining: granted.ttl)
    }

    /// Ends a lease, and deletes its keys.
    public func revokeLease(_ id: LeaseID) async throws(V3ClientError) {
        try await change("lease/revoke", LeaseRevokeRequest(id: id.rawValue))
    }

    /// Gives a lease its whole time again. Throws ``V3ClientError/Status/leaseNotFound`` if it has
    /// ended.
    @discardableResult
    public func renewLease(_ id: LeaseID) async throws(V3ClientError) -> Lease {
        let renewed = try await renew(id)
        return Lease(id: renewed.id, ttl: renewed.ttl, remaining: renewed.ttl)
    }

    /// Renews a lease at each third of its time, and returns when the task is cancelled.
    ///
    /// Throws ``V3ClientError/Status/leaseNotFound`` if the lease has ended, and the last error if
    /// no member renews it for its whole time.
    public func keepAlive(_ id: LeaseID) async throws(V3ClientError) {
        try await keepAlive(id) { _ in }
    }

    /// Returns a lease; nil if it has ended.
    public func lease(_ id: LeaseID, withKeys: Bool = false) async throws(V3ClientError) -> Lease? {
        let request = LeaseTimeToLiveRequest(id: id.rawValue, keys: withKeys)
        let lease: LeaseTimeToLiveResponse = try await read("lease/timetolive", request)
        guard lease.grantedTTL > 0 else { return nil }
        return Lease(
            id: lease.id, ttl: lease.grantedTTL, remaining: max(0, lease.ttl), keys: lease.keys)
    }

    public func listLeases() async throws(V3ClientError) -> [LeaseID] {
        let list: LeaseLeasesResponse = try await read("lease/leases", EmptyMessage())
        return list.leases.map { LeaseID(rawValue: $0.id) }
    }

    /// - Parameter timeout: for one member; nil for the configured one.
    package func renew(_ id: LeaseID, timeout: Duration? = nil) async throws(V3ClientError)
        -> LeaseKeepAliveResponse
    {
        var call = V3Call("lease/keepalive", LeaseKeepAliveRequest(id: id.rawValue))
        call.timeout = timeout
        let renewed = try await perform(call) { stream throws(V3ClientError) in
            try await V3Lines<LeaseKeepAliveResponse>(stream).first()
        }
        guard renewed.ttl > 0 else { throw .refused(.leaseNotFound) }
        return renewed
    }

    package func keepAlive(_ id: LeaseID, renewed: (LeaseKeepAliveResponse) -> Void)
        async throws(V3ClientError)
    {
        var (interval, endsAt) = (id.ttl.map { $0 / 3 }, ContinuousClock.now + (id.ttl ?? .zero))
        while !Task.isCancelled {
            let sentAt = ContinuousClock.now
            do {
                // A member that stalls must leave time to ask another.
                let response =
                    if let interval {
                        try await renew(id, timeout: interval, before: endsAt)
                    } else { try await renew(id) }
                renewed(response)
                let ttl = Lease.renewalLimit(ttl: response.ttl)
                (interval, endsAt) = (ttl / 3, sentAt + ttl)
                try? await Task.sleep(until: sentAt + ttl / 3)
            } catch {
                if error == .cancelled { return }
                guard case .unreachable = error, ContinuousClock.now < endsAt else { throw error }
                try? await Task.sleep(for: .milliseconds(100))
            }
        }
    }

    /// Gives up at `end`, even while members are still asked, because the lease can be lost then.
    private func renew(_ id: LeaseID, timeout: Duration, before end: ContinuousClock.Instant)
        async throws(V3ClientError) -> LeaseKeepAliveResponse
    {
        typealias Outcome = Result<LeaseKeepAliveResponse, V3ClientError>
        let outcome = await withTaskGroup(of: Outcome.self) { group in
            group.addTask {
                do throws(V3ClientError) {
                    return .success(try await renew(id, timeout: timeout))
                } catch { return .failure(error) }
            }
            group.addTask {
                // A paused process asks once more, because the lease may have outlasted the pause.
                let end = max(end, .now + timeout / 10)
                guard (try? await Task.sleep(until: end)) != nil else {
                    return .failure(.cancelled)
                }
                let failure = EndpointFailure("lease \(id)", "no member has renewed it in time")
                return .failure(.unreachable([failure]))
            }
            defer { group.cancelAll() }
            return await group.next() ?? .failure(.cancelled)
        }
        return try outcome.get()
    }
}
