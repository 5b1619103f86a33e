/// The format of a bbolt file, in which etcd 3 keeps its v3 store. Numbers are little-endian.
///
///     page     id u64 | flags u16 | count u16 | overflow u32 | `count` elements of 16 bytes | data
///     meta     pages 0 and 1, from byte 16: magic u32 | version u32 | page size u32 | flags u32 |
///              root page u64 | u64 | free list u64 | pages in use u64 | transaction u64 |
///              FNV-1a of the 56 bytes before it
///     branch   key's distance from the element u32 | key size u32 | child page u64
///     leaf     flags u32 | key's distance from the element u32 | key size u32 | value size u32
///     bucket   a value in the root's tree: root page u64 | u64 | with root page 0, a leaf page
///
/// A page continues through `overflow` further pages. Only meta pages have a checksum.
enum BoltFormat {
    static let headerBytes = 16
    static let elementBytes = 16
    static let bucketHeaderBytes = 16
    static let branchFlag: UInt16 = 1
    static let leafFlag: UInt16 = 2
    static let metaFlag: UInt16 = 4
    /// Marks a leaf's element as a bucket.
    static let bucketFlag: UInt32 = 1
}

/// The content of a meta page.
struct BoltMeta: Equatable {
    static let sizeBytes = BoltFormat.headerBytes + 64
    private static let magic: UInt32 = 0xED0C_DAED
    private static let version: UInt32 = 2

    var pageBytes: Int
    var root: UInt64
    var pageCount: UInt64
    var transaction: UInt64

    /// Returns nil unless `page` begins with an intact meta record.
    static func decode(_ page: UnsafeRawBufferPointer) -> BoltMeta? {
        guard page.count >= sizeBytes else { return nil }
        let size = page.little(UInt32.self, at: 24)
        guard page.little(UInt32.self, at: 16) == magic,
            page.little(UInt32.self, at: 20) == version,
            page.little(UInt64.self, at: 72) == checksum(page[16..<72]),
            (512...65536).contains(size)
        else { return nil }
        return BoltMeta(
            pageBytes: Int(size), root: page.little(at: 32), pageCount: page.little(at: 56),
            transaction: page.little(at: 64))
    }

    /// Returns a whole page. It names no free list, so bbolt finds the free pages by a walk.
    func encoded(id: UInt64) -> [UInt8] {
        var page: [UInt8] = []
        page.appendPageHeader(id: id, flags: BoltFormat.metaFlag, count: 0, overflow: 0)
        for number in [Self.magic, Self.version, UInt32(pageBytes), 0] {
            page.append(little: number)
        }
        for number in [root, 0, .max, pageCount, transaction] { page.append(little: number) }
        page.append(little: Self.checksum(page[16...]))
        return page + repeatElement(0, count: pageBytes - page.count)
    }

    private static func checksum(_ bytes: some Sequence<UInt8>) -> UInt64 {
        bytes.reduce(0xcbf2_9ce4_8422_2325) { ($0 ^ UInt64($1)) &* 0x100_0000_01b3 }
    }
}

extension UnsafeRawBufferPointer {
    /// The caller has checked that the number lies within the buffer.
    func little<Number: FixedWidthInteger & BitwiseCopyable>(
        _: Number.Type = Number.self, at offset: Int
    ) -> Number {
        Number(littleEndian: loadUnaligned(fromByteOffset: offset, as: Number.self))
    }
}

extension [UInt8] {
    mutating func append(little number: some FixedWidthInteger & BitwiseCopyable) {
        Swift.withUnsafeBytes(of: number.littleEndian) { append(contentsOf: $0) }
    }

    mutating func appendPageHeader(id: UInt64, flags: UInt16, count: Int, overflow: Int) {
        append(little: id)
        append(little: flags)
        append(little: UInt16(count))
        append(little: UInt32(overflow))
    }
}
