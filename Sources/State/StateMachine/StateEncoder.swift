import Cluster
import V2Store

/// Encodes a state piece by piece, in constant memory. Works on any thread. See `StateFormat`.
package struct StateEncoder: ~Copyable {
    /// The size at which a piece is complete.
    private static let pieceBytes = 192 << 10

    private enum Stage {
        case tree(NodeWalk)
        case events(next: UInt64)
        case done
    }

    private let image: StateImage
    private var stage: Stage
    private let sources: EventSources
    private var bytes = PieceWriter()
    private var isStarted = false
    private var v3: V3PartWriter?

    package init(_ image: StateImage) {
        self.image = image
        stage = .tree(image.store.walk())
        sources = EventSources(image.store)
        if image.v3.isOn { v3 = V3PartWriter(image.v3) }
    }

    /// Calls `body` with the next piece. Returns false at the end.
    package mutating func next<Failure: Error>(
        _ body: (UnsafeRawBufferPointer) throws(Failure) -> Void
    ) throws(Failure) -> Bool {
        bytes.removeAll()
        if !isStarted { bytes.append(StateFormat.magic) }
        isStarted = true
        while bytes.count < Self.pieceBytes, step() {}
        guard bytes.count > 0 else { return false }
        try body(bytes.all)
        return true
    }

    /// Writes one part. Returns false at the end.
    private mutating func step() -> Bool {
        if let hasMore = v3?.writeNext(to: &bytes) {
            if !hasMore { v3 = nil }
            return true
        }
        switch stage {
        case .tree(var walk):
            // Moves the walk out of the enum, so that changing it does not copy it.
            stage = .done
            while bytes.count < Self.pieceBytes {
                guard let part = walk.next() else {
                    bytes.byte(StateFormat.Part.treeEnds.rawValue)
                    stage = .events(next: image.store.history.oldestIndex)
                    return true
                }
                write(part)
            }
            stage = .tree(walk)
            return true
        case .events(let index):
            guard let event = image.store.history[index] else {
                writeEnd()
                stage = .done
                return true
            }
            write(event)
            stage = .events(next: index + 1)
            return true
        case .done: return false
        }
    }

    private mutating func write(_ part: NodeWalk.Step) {
        switch part {
        case .close: bytes.byte(StateFormat.Part.close.rawValue)
        case .open(let node): write(node, .directory)
        case .file(let node): write(node, .file)
        }
    }

    private mutating func write(_ node: Node, _ part: StateFormat.Part) {
        bytes.byte(part.rawValue)
        node.withName { bytes.sized($0) }
        if part == .file { node.withValue { bytes.sized($0) } }
        write(node.createdIndex, node.modifiedIndex, node.expiration)
    }

    private mutating func write(_ created: UInt64, _ modified: UInt64, _ expiration: Int64) {
        bytes.varint(created)
        bytes.zigzag(Int64(bitPattern: modified &- created))
        bytes.zigzag(expiration)
    }

    private mutating func write(_ event: Event) {
        let places = sources.places(of: event)
        let (node, previous) = (Self.source(places.node), Self.source(places.previous))
        bytes.byte(StateFormat.Part.event.rawValue)
        bytes.byte(event.action.rawValue)
        var flags = event.isRefresh ? StateFormat.refreshFlag : 0
        flags |= node.rawValue << StateFormat.nodeShift
        flags |= previous.rawValue << StateFormat.previousShift
        bytes.byte(flags)
        bytes.varint(event.index)
        bytes.zigzag(event.timeBase)
        event.withKey { bytes.sized($0) }
        write(places.node, event.node, of: event) { event.withValue($0) }
        guard let attributes = event.previousNode else { return }
        write(places.previous, attributes, of: event) { event.withPreviousValue($0) }
    }

    private mutating func write(
        _ place: EventSources.Place, _ attributes: NodeAttributes, of event: Event,
        _ withValue: ((UnsafeRawBufferPointer) -> Void) -> Void
    ) {
        switch place {
        case .none, .tree: break
        case .event(let index): bytes.varint(event.index - index)
        case .here:
            bytes.byte(
                (attributes.isDirectory ? StateFormat.directoryFlag : 0)
                    | (attributes.hasValue ? StateFormat.hasValueFlag : 0))
            write(attributes.createdIndex, attributes.modifiedIndex, attributes.expiration)
            if attributes.hasValue { withValue { bytes.sized($0) } }
        }
    }

    private static func source(_ place: EventSources.Place) -> StateFormat.Source {
        switch place {
        case .none: .absent
        case .here: .here
        case .tree: .tree
        case .event: .event
        }
    }

    private mutating func writeDropped() {
        let dropped = image.store.history.dropped
        let records = dropped.records
        bytes.byte(StateFormat.Part.dropped.rawValue)
        bytes.varint(dropped.unknownThrough)
        bytes.varint(UInt64(records.count))
        for record in records {
            write(record.floor)
            bytes.varint(UInt64(record.keys.count))
            for key in record.keys {
                withUnsafeBytes(of: key.hash.littleEndian) { for byte in $0 { bytes.byte(byte) } }
                write(key)
            }
        }
    }

    private mutating func write(_ key: DroppedEventIndex.Record.Key) {
        bytes.varint(key.below)
        bytes.varint(key.below - key.exact)
        bytes.varint(key.below - key.removal)
    }

    private mutating func writeEnd() {
        writeDropped()
        bytes.byte(StateFormat.Part.statistics.rawValue)
        var numbers = image.store.statistics.counters
        assert(numbers.count == StateFormat.counterCount, "the history follows them")
        if image.history != .inherited { numbers += image.history.numbers }
        bytes.varint(UInt64(numbers.count))
        for number in numbers { bytes.varint(number) }
        bytes.byte(StateFormat.Part.end.rawValue)
        bytes.varint(image.store.currentIndex)
        bytes.varint(UInt64(image.nodeCount))
        bytes.varint(UInt64(image.eventCount))
    }
}

extension StateEncoder {
    /// Returns all bytes at once, for small states.
    package static func bytes(_ image: StateImage) -> [UInt8] {
        var encoder = StateEncoder(image)
        var bytes: [UInt8] = []
        while encoder.next({ bytes += $0 }) {}
        return bytes
    }
}
