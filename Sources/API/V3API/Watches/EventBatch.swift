internal import GRPCServer
internal import ProtoWire
internal import V3Model
internal import V3Store

/// The events of whole revisions that one watcher gets in one response, or in its fragments.
///
/// One revision may delete a million keys. A batch only measures so many events, and reads them
/// from the history again while they are sent.
struct EventBatch {
    /// `WatchResponse.events`
    private static let field = 11
    /// The field `type` of an event with the value DELETE.
    private static let deletionKind: [UInt8] = [0x08, 1]
    static let keptMax = 512
    private static let bytesWanted = 256 << 10

    let firstRevision: Int64
    private(set) var lastRevision: Int64
    /// nil if there are too many.
    private(set) var events: [WatchEvent]? = []
    /// The history's events from this batch's first on.
    private let remainingCount: Int
    /// Stands at the first event, if the events are not kept.
    private var history: ChangeCursor?
    /// Each fragment but the last: the encoded size of its events, and the last revision that is
    /// complete with it.
    private var fullFragments: [(bytes: Int, completed: Int64)] = []
    /// The encoded size of the events in the last fragment.
    private var lastBytes = 0

    init(revision: Int64, remainingCount: Int) {
        (firstRevision, lastRevision, self.remainingCount) = (revision, revision, remainingCount)
    }

    /// Whether the batch is worth a response of its own, and should get no further revision.
    var isFull: Bool { isLarge || (events?.count ?? 0) >= Self.keptMax / 2 }

    var holdsHistory: Bool { history != nil }

    /// Whether the response should be written as the client takes it.
    private var isLarge: Bool {
        events == nil || lastBytes >= Self.bytesWanted || !fullFragments.isEmpty
    }

    mutating func append(
        _ event: WatchEvent, revision: Int64, of view: HistoryView, fragmentBytesMax: Int,
        keptMax: Int
    ) {
        lastRevision = revision
        let size = WireSize.bytesField(Self.field, count: event.encodedSize)
        if lastBytes > 0, size > fragmentBytesMax - lastBytes {
            fullFragments.append((lastBytes, revision - 1))
            lastBytes = 0
        }
        lastBytes += size
        if events?.count ?? 0 >= keptMax {
            (events, history) = (nil, view.changes(last: remainingCount))
        }
        events?.append(event)
    }

    /// Sends all fragments at once, because clients join them only if nothing comes between them.
    ///
    /// - Parameter response: has no events.
    func send(as response: WatchResponse, filter: EventFilter, on call: any Call) {
        var response = response
        guard isLarge || lastBytes > LargeResponse.copiedBytesMax(on: call) else {
            response.events = events ?? []
            return call.send(response)
        }
        let next = makeReader(filter)
        let fragments = fullFragments + [(lastBytes, response.header.revision)]
        for (number, (eventBytes, completed)) in fragments.enumerated() {
            response.fragment = number < fullFragments.count
            response.header.revision = completed
            let head = response.encoded()
            // The next part is the last.
            var parts = [MessagePart(bytes: head[...])]
            call.send(size: head.count + eventBytes) { () -> MessagePart? in
                parts.popLast() ?? next().map { Self.split($0, into: &parts) }
            }
        }
    }

    /// Returns the first part of an event. Its versions stay in the store, and go to `rest`.
    private static func split(_ event: WatchEvent, into rest: inout [MessagePart]) -> MessagePart {
        if let previous = event.prevKv {
            rest.append(MessagePart(field: 3, bytes: previous.bytes[...]))
        }
        rest.append(MessagePart(field: 2, bytes: event.kv.bytes[...]))
        let kind = event.kind == .delete ? deletionKind[...] : []
        return MessagePart(field: field, fieldBytes: event.encodedSize, bytes: kind)
    }

    /// Returns a function that gives the events one by one. Only their sizes tell their end.
    private func makeReader(_ filter: EventFilter) -> () -> WatchEvent? {
        guard var cursor = history else {
            var kept = (events ?? []).makeIterator()
            return { kept.next() }
        }
        return {
            while let event = cursor.next() {
                guard event.kv.withKey({ filter.span.contains($0) }) else { continue }
                if let wanted = filter.apply(to: event) { return wanted }
            }
            return nil
        }
    }
}
