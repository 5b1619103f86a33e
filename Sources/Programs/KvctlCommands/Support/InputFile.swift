internal import Glibc

/// Reads files that a user names, which may be pipes or devices.
enum InputFile {
    /// The description follows the file's name.
    struct ReadError: Error, CustomStringConvertible {
        let description: String
    }

    /// Returns all bytes of a file, or of standard input if `path` is nil.
    ///
    /// - Parameter regularBytesMax: a higher limit for regular files, whose size is known at once.
    static func read(
        _ path: String?, bytesMax: Int, regularBytesMax: Int = 0
    ) throws(ReadError) -> [UInt8] {
        let descriptor = path.map { open($0, O_RDONLY | O_CLOEXEC | O_NOCTTY) } ?? STDIN_FILENO
        var status = stat()
        guard descriptor >= 0 else { throw systemError }
        defer { if path != nil { close(descriptor) } }
        guard fstat(descriptor, &status) == 0 else { throw systemError }
        let isRegular = status.st_mode & S_IFMT == S_IFREG
        let limit = isRegular ? max(bytesMax, regularBytesMax) : bytesMax
        let advice = regularBytesMax > limit ? ", the limit for a pipe. Save it to a file" : ""
        let tooLarge = ReadError(description: "has more than \(size(limit))\(advice)")
        guard !isRegular || status.st_size <= limit else { throw tooLarge }

        var (bytes, chunk) = ([UInt8](), [UInt8](repeating: 0, count: 1 << 16))
        if isRegular { bytes.reserveCapacity(Int(status.st_size)) }
        while true {
            let count = Glibc.read(descriptor, &chunk, chunk.count)
            if count < 0, Console.mayRetry(descriptor, after: POLLIN) { continue }
            guard count >= 0 else { throw systemError }
            guard count > 0 else { return bytes }
            guard bytes.count + count <= limit else { throw tooLarge }
            bytes += chunk[..<count]
        }
    }

    /// Converts text as editors save it to UTF-8 without a byte order mark. Takes UTF-8, and
    /// UTF-16 after a byte order mark.
    static func utf8(_ bytes: [UInt8]) throws(ReadError) -> [UInt8] {
        let isLittleEndian = bytes.starts(with: [0xFF, 0xFE])
        guard isLittleEndian || bytes.starts(with: [0xFE, 0xFF]) else {
            try checkUTF8(bytes)
            return bytes.starts(with: [0xEF, 0xBB, 0xBF]) ? Array(bytes.dropFirst(3)) : bytes
        }
        let units = stride(from: 2, to: bytes.count - 1, by: 2).map { offset in
            let unit = UInt16(bytes[offset]) << 8 | UInt16(bytes[offset + 1])
            return isLittleEndian ? unit.byteSwapped : unit
        }
        guard bytes.count.isMultiple(of: 2), let text = String(validating: units, as: UTF16.self)
        else { throw ReadError(description: "is damaged UTF-16. Save it as UTF-8") }
        return Array(text.utf8)
    }

    private static func checkUTF8(_ bytes: [UInt8]) throws(ReadError) {
        var (rest, number) = (bytes[...], 1)
        while !rest.isEmpty {
            let line = rest.prefix { $0 != UInt8(ascii: "\n") }
            guard String(validating: line, as: UTF8.self) != nil else {
                throw ReadError(description: "line \(number): is not UTF-8. Save the file as UTF-8")
            }
            (rest, number) = (rest.dropFirst(line.count + 1), number + 1)
        }
    }

    private static var systemError: ReadError {
        ReadError(description: String(cString: strerror(errno)))
    }

    private static func size(_ bytes: Int) -> String {
        bytes >= 1 << 30
            ? "\(bytes >> 30) GiB" : bytes >= 1 << 20 ? "\(bytes >> 20) MiB" : "\(bytes >> 10) KiB"
    }
}
