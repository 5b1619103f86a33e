internal import HTTPServer
internal import NIOCore
internal import NIOHTTP1

/// Keeps the fields of a request until it is known whether the request is gRPC's or a route's.
struct RouteFields {
    /// The limit of all fields together. libnghttp2 takes no single field above 64 KiB.
    static var bytesMax: Int { 128 << 10 }
    private static var keptBytesMax: Int { 2 << 10 }

    /// For each field two lengths, its name and its value.
    private var bytes = ByteBuffer()

    /// The memory beyond the usual.
    var extraBytes: Int { max(0, bytes.capacity - Self.keptBytesMax) }

    /// Each call of gRPC has four fields before its content type, so this is one write.
    mutating func add(name: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer) {
        let (valueStart, end) = (8 + name.count, 8 + name.count + value.count)
        bytes.writeWithUnsafeMutableBytes(minimumWritableBytes: end) { room in
            room.storeBytes(of: UInt32(name.count).bigEndian, as: UInt32.self)
            room.storeBytes(of: UInt32(value.count).bigEndian, toByteOffset: 4, as: UInt32.self)
            UnsafeMutableRawBufferPointer(rebasing: room[8..<valueStart]).copyMemory(from: name)
            UnsafeMutableRawBufferPointer(rebasing: room[valueStart..<end]).copyMemory(from: value)
            return end
        }
    }

    mutating func removeAll() {
        guard bytes.writerIndex > 0 else { return }
        if extraBytes > 0 { bytes = ByteBuffer() } else { bytes.clear() }
    }

    /// Returns the request as HTTP/1.1 would have it, or nil if it lacks its method or its path.
    func head() -> HTTPRequestHead? {
        var head = HTTPRequestHead(version: .http1_1, method: .RAW(value: ""), uri: "")
        var (rest, host) = (bytes, String?.none)
        while let (nameCount, valueCount) = rest.readMultipleIntegers(as: (UInt32, UInt32).self),
            let name = rest.readString(length: Int(nameCount)),
            let value = rest.readSlice(length: Int(valueCount))
        {
            switch name {
            case ":method": head.method = HTTPMethod(rawValue: String(buffer: value))
            case ":path": head.uri = String(escapingTarget: value.readableBytesView)
            case ":authority", "host": host = host ?? String(buffer: value)
            // These describe a connection of HTTP/1, and mean nothing on a stream.
            case ":scheme", "connection", "transfer-encoding", "upgrade": break
            default: head.headers.add(name: name, value: String(buffer: value))
            }
        }
        head.headers.add(name: "host", value: host ?? "")
        return head.method.rawValue.isEmpty || head.uri.isEmpty ? nil : head
    }
}
