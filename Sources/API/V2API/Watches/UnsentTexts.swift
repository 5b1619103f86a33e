internal import Logging
internal import Monitoring
internal import NIOCore
internal import RouteServer

/// The texts of events that blocked streams of one event loop hold. Streams that have stalled
/// at different events, or that read the past, each hold their own.
final class UnsentTexts {
    private struct Holder {
        let stream: EventStream
        /// nil if the stream has a copy of `ownBytes`.
        let block: EventBlock?
        let ownBytes: Int
        let number: Int
    }

    private var holders: [ObjectIdentifier: Holder] = [:]
    private(set) var bytes = 0
    private var count = 0

    /// Closes the streams that have been blocked longest, until the others hold at most `bytesMax`.
    func add(_ stream: EventStream, holding text: ByteBuffer, of block: EventBlock?, bytesMax: Int)
    {
        if bytes > bytesMax {
            // A quarter is freed, so that not every stream sorts the others.
            for oldest in holders.values.sorted(by: { $0.number < $1.number })
            where bytes > bytesMax / 4 * 3 {
                remove(oldest.stream)
                Self.cut(oldest.stream)
            }
        }
        count += 1
        let ownBytes = block == nil ? text.capacity : 0
        holders[ObjectIdentifier(stream)] = Holder(
            stream: stream, block: block, ownBytes: ownBytes, number: count)
        bytes += block?.beginSharing(text) ?? ownBytes
    }

    private static func cut(_ stream: EventStream) {
        guard let connection = stream.connection else { return }
        connection.server.meter.countCutStream()
        Logger(label: "etcdhttp").warning(
            """
            closed a watcher's connection: unsent events take too much memory. Look for clients \
            that do not read, or raise the memory limit
            """)
        connection.http.evict()
    }

    func remove(_ stream: EventStream) {
        guard !holders.isEmpty, let holder = holders.removeValue(forKey: ObjectIdentifier(stream))
        else { return }
        bytes -= holder.block?.endSharing() ?? holder.ownBytes
    }
}
