import CLZ4

/// liblz4's frame format, as a stream in constant memory.
///
/// A frame has independent blocks of at most 256 KB. Each has a checksum, and so has the whole
/// content.
enum LZ4Frame {
    /// Size of a block, and of the largest input of a compressor.
    static let blockBytes = 256 << 10

    /// The first bytes of every frame. They announce `preferences`.
    static let head: [UInt8] = [0x04, 0x22, 0x4d, 0x18, 0x74, 0x50, 0xff]
    /// The head of a frame with the same blocks, but without a checksum of the whole content.
    fileprivate static let headOfBlocks: [UInt8] = [0x04, 0x22, 0x4d, 0x18, 0x70, 0x50, 0x84]
    /// The size of a block's length, of a checksum, and of the mark that ends the blocks.
    static let wordBytes = 4

    /// Returns the size of a block with its length and its checksum, from its first word. Returns
    /// nil if no block can have that length.
    static func storedBytes(ofBlock word: UInt32) -> Int? {
        // The highest bit marks a block that is not compressed.
        let length = Int(word & 0x7fff_ffff)
        return (1...blockBytes).contains(length) ? length + 2 * wordBytes : nil
    }

    static var preferences: LZ4F_preferences_t {
        var preferences = LZ4F_preferences_t()
        preferences.frameInfo.blockSizeID = LZ4F_max256KB
        preferences.frameInfo.blockMode = LZ4F_blockIndependent
        preferences.frameInfo.contentChecksumFlag = LZ4F_contentChecksumEnabled
        preferences.frameInfo.blockChecksumFlag = LZ4F_blockChecksumEnabled
        return preferences
    }

    /// Returns the size that a function of liblz4 returned, or throws its error.
    static func size(_ result: Int) throws(LZ4Error) -> Int {
        guard LZ4F_isError(result) == 0 else {
            throw LZ4Error(name: LZ4F_getErrorName(result).map { String(cString: $0) } ?? "?")
        }
        return result
    }
}

struct LZ4Error: Error, Equatable {
    /// liblz4's name for the error.
    let name: String

    static let outOfMemory = LZ4Error(name: "ERROR_allocation_failed")
}

/// Compresses one frame. Each call invalidates the bytes that the last one returned.
final class LZ4Compressor {
    private let context: OpaquePointer
    private var preferences = LZ4Frame.preferences
    private let output: UnsafeMutableRawBufferPointer

    /// - Parameter acceleration: 1 packs best. Higher values look for matches in fewer places.
    init(acceleration: Int32 = 1) throws(LZ4Error) {
        preferences.compressionLevel = 1 - acceleration
        var context: OpaquePointer?
        _ = try LZ4Frame.size(LZ4F_createCompressionContext(&context, UInt32(LZ4F_VERSION)))
        guard let context else { throw .outOfMemory }
        self.context = context
        output = .allocate(
            byteCount: LZ4F_compressBound(LZ4Frame.blockBytes, &preferences) + 32, alignment: 16)
    }

    deinit {
        LZ4F_freeCompressionContext(context)
        output.deallocate()
    }

    /// Returns the head of the frame.
    func begin() throws(LZ4Error) -> UnsafeRawBufferPointer {
        let size = try LZ4Frame.size(
            LZ4F_compressBegin(context, output.baseAddress, output.count, &preferences))
        return UnsafeRawBufferPointer(rebasing: output[..<size])
    }

    /// Takes at most `LZ4Frame.blockBytes`. Returns whole blocks, or nothing yet.
    func compress(_ bytes: UnsafeRawBufferPointer) throws(LZ4Error) -> UnsafeRawBufferPointer {
        precondition(bytes.count <= LZ4Frame.blockBytes)
        guard !bytes.isEmpty else { return UnsafeRawBufferPointer(rebasing: output[..<0]) }
        let size = try LZ4Frame.size(
            LZ4F_compressUpdate(
                context, output.baseAddress, output.count, bytes.baseAddress, bytes.count, nil))
        return UnsafeRawBufferPointer(rebasing: output[..<size])
    }

    /// Returns the rest of the frame.
    func end() throws(LZ4Error) -> UnsafeRawBufferPointer {
        let size = try LZ4Frame.size(
            LZ4F_compressEnd(context, output.baseAddress, output.count, nil))
        return UnsafeRawBufferPointer(rebasing: output[..<size])
    }
}

/// Decompresses one frame.
final class LZ4Decompressor {
    private let context: OpaquePointer
    private let output: UnsafeMutableRawBufferPointer
    /// Whether the whole frame was read and verified.
    private(set) var isAtEnd = false

    init() throws(LZ4Error) {
        var context: OpaquePointer?
        _ = try LZ4Frame.size(LZ4F_createDecompressionContext(&context, UInt32(LZ4F_VERSION)))
        guard let context else { throw .outOfMemory }
        self.context = context
        output = .allocate(byteCount: LZ4Frame.blockBytes, alignment: 16)
    }

    /// Returns a decompressor for whole blocks of any frames, in any order.
    static func forBlocks() throws(LZ4Error) -> LZ4Decompressor {
        let decompressor = try LZ4Decompressor()
        _ = try LZ4Frame.headOfBlocks.span.bytes.withUnsafeBytes { head throws(LZ4Error) in
            try decompressor.decompress(head)
        }
        return decompressor
    }

    deinit {
        LZ4F_freeDecompressionContext(context)
        output.deallocate()
    }

    /// Decompresses some of `bytes`. Returns output that is valid until the next call, and the
    /// number of bytes that were used.
    func decompress(
        _ bytes: UnsafeRawBufferPointer
    ) throws(LZ4Error) -> (output: UnsafeRawBufferPointer, used: Int) {
        precondition(!isAtEnd, "one frame only")
        var (written, used) = (output.count, bytes.count)
        let hint = try LZ4Frame.size(
            LZ4F_decompress(context, output.baseAddress, &written, bytes.baseAddress, &used, nil))
        isAtEnd = hint == 0
        return (UnsafeRawBufferPointer(rebasing: output[..<written]), used)
    }
}
