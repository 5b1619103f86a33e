/// Limits the memory of all responses that clients have not read, in the proxy and in the kernel.
struct SlowReaders {
    private let bytesMax: Int
    /// The connections that may have unread bytes, numbered by when they last had none.
    private var readers: [ObjectIdentifier: (front: FrontHandler, number: Int)] = [:]
    private var lastNumber = 0
    private var unmeasuredBytes = 0

    init(bytesMax: Int) { self.bytesMax = bytesMax }

    /// Returns the other connections that have to be reset.
    mutating func wrote(_ bytes: Int, to front: FrontHandler) -> [FrontHandler] {
        if readers[ObjectIdentifier(front)] == nil {
            lastNumber += 1
            readers[ObjectIdentifier(front)] = (front, lastNumber)
        }
        unmeasuredBytes += bytes
        return unmeasuredBytes > bytesMax / 8 ? removeExcess(but: front) : []
    }

    mutating func remove(_ front: FrontHandler) { readers[ObjectIdentifier(front)] = nil }

    /// Returns the connections that have lagged longest, as many as exceed the limit.
    private mutating func removeExcess(but writing: FrontHandler) -> [FrontHandler] {
        var (total, excess) = (0, [FrontHandler]())
        unmeasuredBytes = 0
        for (front, _) in readers.values.sorted(by: { $0.number > $1.number })
        where front !== writing {
            let bytes = front.unreadBytes
            total += bytes
            if bytes > 0, total > bytesMax { excess.append(front) }
            if bytes == 0 || total > bytesMax { remove(front) }
        }
        return excess
    }
}
