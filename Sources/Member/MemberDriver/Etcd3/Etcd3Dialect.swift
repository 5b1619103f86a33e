import Raft
package import RaftModel

/// Translates Raft's messages between kvd and etcd 3.
///
///                        kvd                      etcd 3
///     read index         a term, id in `context`  term 0, id as the data of one entry
///     its response       id in `context`          that entry
///     vote in a handover context `take over`      context `CampaignTransfer`
///
/// An etcd files reads by their id alone, so a kvd puts its member id in front.
package struct Etcd3Dialect {
    private static let transferContext = Array("CampaignTransfer".utf8)

    /// In monotonic nanoseconds.
    private let refusalPause: Int64
    private var lastRefusal: (term: UInt64, index: UInt64, at: Int64)?

    package init(refusalPause: Int64) { self.refusalPause = refusalPause }

    /// Returns the message as kvd's Raft reads it, or nil if it is to be dropped. A kvd's message
    /// stays as it is.
    package static func incoming(_ message: Message, term: UInt64) -> Message? {
        var message = message
        switch message.kind {
        case .vote where message.context == transferContext: message.context = Raft.transferContext
        case .readIndex where !message.entries.isEmpty && message.readPurpose == .read:
            // A longer id is that of a kvd, which asks again.
            guard message.entries[0].data.count == 8 else { return nil }
            (message.term, message.context, message.entries) = (term, message.entries[0].data, [])
            message.confirmsLeader = false
        case .readIndexResponse where !message.entries.isEmpty:
            (message.context, message.entries) = (Array(message.entries[0].data.suffix(8)), [])
        default: break
        }
        return message
    }

    /// Returns the message for an etcd, or nil if it must not get it.
    package mutating func outgoing(_ message: Message, now: Int64) -> Message? {
        var message = message
        switch message.kind {
        case .vote where message.context == Raft.transferContext:
            message.context = Self.transferContext
        case .readIndex:
            guard message.readPurpose == .read, !message.reject else { return nil }
            message.entries = [Entry(data: Raft.bytes(of: message.from.rawValue) + message.context)]
            (message.term, message.context, message.confirmsLeader) = (0, [], false)
        case .readIndexResponse:
            (message.entries, message.context) = ([Entry(data: message.context)], [])
        case .appendResponse where message.reject:
            guard admitsRefusal(message, now: now) else { return nil }
        default: break
        }
        return message
    }

    /// After a gap all appends in flight are refused. An etcd would start over for each refusal,
    /// and send the same entries many times. Its probes go back, so their refusals pass.
    private mutating func admitsRefusal(_ refusal: Message, now: Int64) -> Bool {
        if let last = lastRefusal, last.term == refusal.term, refusal.index > last.index,
            now - last.at < refusalPause
        {
            return false
        }
        lastRefusal = (refusal.term, refusal.index, now)
        return true
    }
}
