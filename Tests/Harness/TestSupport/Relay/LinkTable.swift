import Synchronization

/// One direction between two members, by their numbers.
package struct Link: Hashable, Sendable {
    package var from: Int
    package var to: Int

    package init(from: Int, to: Int) { (self.from, self.to) = (from, to) }
}

/// How a link carries bytes.
package struct LinkRule: Equatable, Sendable {
    package enum Passage: Sendable {
        case open
        /// Nothing passes, as when packets are lost. Bytes in flight arrive when the link opens.
        case held
        /// Connections end, and new ones end at once.
        case closed
    }

    package var passage = Passage.open
    package var delayNanoseconds: Int64 = 0
    package var bytesPerSecond: Int?

    package init(_ passage: Passage = .open, delay: Int64 = 0, bytesPerSecond: Int? = nil) {
        (self.passage, self.delayNanoseconds) = (passage, delay)
        self.bytesPerSecond = bytesPerSecond
    }
}

/// A fault of one snapshot's transfer. Offsets count from the start of its request.
package enum TransferFault: Equatable, Sendable {
    case none
    /// The connection ends after so many bytes.
    case cut(after: Int)
    /// One bit of this byte is inverted.
    case flip(at: Int)
    /// Nothing passes beyond this offset until `PeerProxy.releaseTransfers`.
    case stall(at: Int)
}

/// The state that tests share with a proxy's thread.
final class LinkTable: Sendable {
    struct Content: Sendable {
        /// Members' numbers by the ids that they send in `X-Server-From`.
        var numbers: [String: Int] = [:]
        var rules: [Link: LinkRule] = [:]
        /// Faults of the transfers to come, one each.
        var transferFaults: [TransferFault] = []
        /// Bytes that each transfer has sent through the proxy, with its request's head.
        var transferredBytes: [Int] = []
        var areTransfersReleased = false
        /// Replaces all rules, so that callers need not be known.
        var commonRule: LinkRule?

        /// A caller without a number has no link, and so no rule.
        func rule(from: Int?, to: Int?) -> LinkRule {
            if let commonRule { return commonRule }
            guard let from, let to else { return LinkRule() }
            return rules[Link(from: from, to: to)] ?? LinkRule()
        }

        /// Returns the next transfer's place in `transferredBytes`, and its fault.
        mutating func beginTransfer() -> (number: Int, fault: TransferFault) {
            transferredBytes.append(0)
            let fault = transferFaults.isEmpty ? .none : transferFaults.removeFirst()
            return (transferredBytes.count - 1, fault)
        }
    }

    private let content = Mutex(Content())

    var now: Content { content.withLock { $0 } }

    func change<Result: Sendable>(_ body: (inout Content) -> Result) -> Result {
        content.withLock { body(&$0) }
    }
}
