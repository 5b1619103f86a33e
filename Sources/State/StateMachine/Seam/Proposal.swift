package import RaftModel

/// A client's command on its way into the log. It has no id and no expiration yet.
///
/// It borrows the bytes of the client's request, so it is valid only during the call that gets it.
package struct Proposal {
    package enum Command {
        case v2(RequestView)
    }

    let command: Command
    /// Nanoseconds from the request's arrival, or nil. Overflow wraps, as in etcd.
    package let timeToLive: Int64?

    package init(_ command: Command, timeToLive: Int64? = nil) {
        (self.command, self.timeToLive) = (command, timeToLive)
    }

    /// Returns the data of the log entry. This is the only copy of the client's bytes.
    ///
    /// - Parameter expiration: in the cluster's time, if there is a time to live.
    package func entryData(id: UInt64, expiration: Int64? = nil) -> [UInt8] {
        switch command {
        case .v2(var request):
            request.id = id
            if let expiration { request.expiration = expiration }
            return request.encoded()
        }
    }

    /// Replaces the expiration in data that `entryData` returned.
    package static func setExpiration(_ time: Int64, in data: inout [UInt8]) {
        let changed = data.withUnsafeBytes { bytes -> [UInt8]? in
            guard var request = try? RequestView.decode(bytes) else { return nil }
            request.expiration = time
            return request.encoded()
        }
        if let changed { data = changed }
    }

    /// Returns a copy that can go to another thread.
    package func detached() -> DetachedProposal {
        switch command {
        case .v2(let request):
            DetachedProposal(command: .v2(request.encoded()), timeToLive: timeToLive)
        }
    }
}

/// A `Proposal` that owns its bytes.
package struct DetachedProposal: Sendable {
    fileprivate enum Command {
        case v2([UInt8])
    }

    fileprivate let command: Command
    fileprivate let timeToLive: Int64?

    package func withProposal(_ body: (Proposal) -> Void) {
        switch command {
        case .v2(let data):
            data.withUnsafeBytes { bytes in
                guard let request = try? RequestView.decode(bytes) else {
                    return assertionFailure("`detached` has encoded it")
                }
                body(Proposal(.v2(request), timeToLive: timeToLive))
            }
        }
    }
}
