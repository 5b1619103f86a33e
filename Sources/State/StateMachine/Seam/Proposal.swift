package import RaftModel
package import V3Model

/// A client's command on its way into the log. It has no id and no expiration yet.
///
/// It borrows the bytes of the client's request, so it is valid only during the call that gets it.
package struct Proposal {
    package enum Command {
        case v2(RequestView)
        indirect case v3(V3Entry)
        /// See `LogCommand.v3Switch`.
        case v3Switch
    }

    let command: Command
    /// Nanoseconds from the request's arrival, or nil. Overflow wraps, as in etcd.
    package let timeToLive: Int64?
    /// The size of a v3 entry without its id; 0 for other commands.
    package let v3BytesCount: Int

    package init(_ command: Command, timeToLive: Int64? = nil) {
        (self.command, self.timeToLive) = (command, timeToLive)
        v3BytesCount = if case .v3(let entry) = command { entry.encodedSize } else { 0 }
    }

    /// Whether it needs v3 to be on.
    package var isV3: Bool { if case .v3 = command { true } else { false } }
    package var switchesV3On: Bool { if case .v3Switch = command { true } else { false } }

    /// Returns the data of the log entry. This is the only copy of the client's bytes.
    ///
    /// - Parameter expiration: in the cluster's time, if there is a time to live.
    package func entryData(id: UInt64, expiration: Int64? = nil) -> [UInt8] {
        switch command {
        case .v2(var request):
            request.id = id
            if let expiration { request.expiration = expiration }
            return request.encoded()
        case .v3(var entry):
            entry.header.id = id
            return entry.encoded()
        case .v3Switch: return LogCommand.switchData(id: id)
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
        case .v3, .v3Switch: DetachedProposal(command: .owned(self), timeToLive: nil)
        }
    }
}

/// A `Proposal` that owns its bytes.
///
/// `@unchecked Sendable`: only a command of v2 borrows bytes, and it is encoded here.
package struct DetachedProposal: @unchecked Sendable {
    fileprivate enum Command {
        case v2([UInt8])
        indirect case owned(Proposal)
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
        case .owned(let proposal): body(proposal)
        }
    }
}
