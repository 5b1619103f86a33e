internal import NIOCore
internal import V2Store

/// Consecutive events for streams, which one system call can send.
///
/// The events are those of the store's history, so they cost a reference each. Their text is made
/// when a stream needs it, and stays while the `BlockCache` or a channel has it.
final class EventBlock {
    /// The footprint of the events, unless there is only one. Their text has about the same size.
    static let bytesMax = 64 << 10

    private(set) var events: [Event]
    private(set) var footprintBytes: Int
    /// The next block of the feed.
    var next: EventBlock?
    /// The streams whose cursors are in this block.
    var readerCount = 0

    private var text = ByteBuffer()
    /// The end in `text` of each event that is encoded.
    private var ends: [Int] = []
    fileprivate var isCached = false
    /// The channels that hold a slice of `text`. Another encoding would only double the memory.
    private var sharerCount = 0
    private var sharedBytes = 0

    init(_ events: [Event]) {
        self.events = events
        footprintBytes = events.reduce(0) { $0 + $1.footprintBytes }
    }

    /// Returns false if the block is full.
    func append(_ event: Event) -> Bool {
        guard footprintBytes + event.footprintBytes <= Self.bytesMax else { return false }
        events.append(event)
        footprintBytes += event.footprintBytes
        return true
    }

    /// Frees the content, which no stream needs any more. The cache may still refer to the block.
    func clear() { (events, next, text, ends) = ([], nil, ByteBuffer(), []) }

    // MARK: - Text

    /// Returns the text from the event at `position` to the last one.
    func text(from position: Int, encode: (Event) -> ByteBuffer) -> ByteBuffer {
        while ends.count < events.count {
            let bytes = encode(events[ends.count])
            if ends.isEmpty { text = bytes } else { text.writeImmutableBuffer(bytes) }
            ends.append(text.writerIndex)
        }
        var rest = text
        rest.moveReaderIndex(to: position == 0 ? 0 : ends[position - 1])
        return rest
    }

    /// Returns the first end of an event at or after `offset` in the text, or else the last one.
    ///
    /// - Returns: the offset of that end, and the position of the next event.
    func end(atOrAfter offset: Int) -> (offset: Int, position: Int) {
        let last = ends.firstIndex { $0 >= offset } ?? ends.count - 1
        return (ends[last], last + 1)
    }

    /// Returns the bytes that the first sharer makes stay. The block may be cleared already.
    func beginSharing(_ text: ByteBuffer) -> Int {
        sharerCount += 1
        guard sharerCount == 1 else { return 0 }
        sharedBytes = text.capacity
        return sharedBytes
    }

    /// Returns those bytes to the last sharer.
    func endSharing() -> Int {
        sharerCount -= 1
        dropUnusedText()
        return sharerCount == 0 ? sharedBytes : 0
    }

    fileprivate func dropUnusedText() {
        if !isCached, sharerCount == 0 { (text, ends) = (ByteBuffer(), []) }
    }
}

/// Keeps the text of the blocks that were encoded last. Streams that lag by less share all of it.
struct BlockCache {
    private static let bytesMax = 8 << 20

    private var entries = CircularBuffer<(block: EventBlock, bytes: Int)>()
    private var bytes = 0

    mutating func keep(_ block: EventBlock) {
        guard !block.isCached else { return }
        // A block that is not full may still grow.
        let size = max(block.footprintBytes, EventBlock.bytesMax)
        while bytes + size > Self.bytesMax, let oldest = entries.popFirst() {
            bytes -= oldest.bytes
            oldest.block.isCached = false
            oldest.block.dropUnusedText()
        }
        block.isCached = true
        entries.append((block, size))
        bytes += size
    }
}
