/// Splits a streamed body into lines.
struct LineSplitter {
    private var bytes: [UInt8] = []
    private var start = 0
    /// The unread bytes before this offset contain no newline.
    private var searched = 0

    var isEmpty: Bool { start == bytes.count }

    mutating func append(_ chunk: [UInt8]) {
        if start > 0 {
            bytes.removeFirst(start)
            searched -= start
            start = 0
        }
        bytes += chunk
    }

    /// The next whole line, without its newline; nil until more has arrived.
    mutating func next() -> [UInt8]? {
        guard let end = bytes[searched...].firstIndex(of: UInt8(ascii: "\n")) else {
            searched = bytes.count
            return nil
        }
        defer { (start, searched) = (end + 1, end + 1) }
        return Array(bytes[start..<end])
    }
}
