import StorageIO

/// Reads the buckets of a bbolt file, in which etcd 3 keeps its v3 store. Numbers are
/// little-endian.
///
///     page     id u64 | flags u16 | count u16 | overflow u32 | `count` elements of 16 bytes
///     meta     pages 0 and 1, from byte 16: magic u32 | version u32 | page size u32 | flags u32 |
///              root page u64 | 3 × u64 | transaction u64 | FNV-1a of the 56 bytes before it
///     branch   key's distance from the element u32 | key size u32 | child page u64
///     leaf     flags u32 | key's distance from the element u32 | key size u32 | value size u32
///     bucket   a value in the root's tree: root page u64 | u64 | with root page 0, a leaf page
struct BoltFile<File: StorageFile> {
    typealias Bytes = ArraySlice<UInt8>
    /// Returns whether to continue.
    typealias Visit = (_ key: Bytes, _ value: Bytes) -> Bool

    private let file: File
    private let sizeBytes: Int
    private let meta: BoltMeta

    private static var depthMax: Int { 32 }
    private static var pageBytesMax: Int { 256 << 20 }

    init(_ file: File) throws(EtcdDatabaseError) {
        self.file = file
        sizeBytes = try EtcdDatabaseError.disk { () throws(StorageError) in try file.sizeBytes() }
        // The first meta page may be torn, and with it the offset of the second.
        var metas: [BoltMeta] = []
        for offset in [0] + (9...16).map({ 1 << $0 }) {
            let meta = BoltMeta(try Self.read(file, count: 80, at: offset))
            if let meta, offset == 0 || offset == meta.pageBytes { metas.append(meta) }
        }
        guard let newest = metas.max(by: { $0.transaction < $1.transaction }) else {
            throw .noMetaPage(file: file.path)
        }
        meta = newest
    }

    /// Visits a bucket's records from the last key to the first. A missing bucket has none.
    func forEachFromLast(in bucket: String, _ visit: Visit) throws(EtcdDatabaseError) {
        // A tree has no page twice, which bounds the walk through a damaged one.
        var budget = sizeBytes
        var found: Bytes?
        _ = try walk(try page(meta.root, &budget), depth: 0, &budget) { name, value in
            if name.elementsEqual(bucket.utf8) { found = value }
            return found == nil
        }
        guard let found else { return }
        guard let root = found.number(UInt64.self, at: 0) else { throw malformed }
        let top = root == 0 ? found.dropFirst(16) : try page(root, &budget)
        _ = try walk(top, depth: 0, &budget, visit)
    }

    /// Returns false if `visit` ended the walk.
    private func walk(
        _ page: Bytes, depth: Int, _ budget: inout Int, _ visit: Visit
    ) throws(EtcdDatabaseError) -> Bool {
        guard depth < Self.depthMax, let flags = page.number(UInt16.self, at: 8),
            let count = page.number(UInt16.self, at: 10), flags == 1 || flags == 2
        else { throw malformed }
        for index in (0..<Int(count)).reversed() {
            let element = page.dropFirst(16 + 16 * index)
            if flags == 2 {
                let (key, value) = try record(element)
                guard visit(key, value) else { return false }
            } else {
                guard let id = element.number(UInt64.self, at: 8) else { throw malformed }
                let child = try self.page(id, &budget)
                guard try walk(child, depth: depth + 1, &budget, visit) else { return false }
            }
        }
        return true
    }

    private func record(_ element: Bytes) throws(EtcdDatabaseError) -> (key: Bytes, value: Bytes) {
        let numbers = [4, 8, 12].compactMap { element.number(UInt32.self, at: $0) }.map { Int($0) }
        guard numbers.count == 3, numbers.reduce(0, +) <= element.count else { throw malformed }
        let rest = element.dropFirst(numbers[0])
        return (rest.prefix(numbers[1]), rest.dropFirst(numbers[1]).prefix(numbers[2]))
    }

    /// Reads a page with its overflow pages.
    private func page(_ id: UInt64, _ budget: inout Int) throws(EtcdDatabaseError) -> Bytes {
        guard id < UInt64(sizeBytes / meta.pageBytes) else { throw malformed }
        let offset = Int(id) * meta.pageBytes
        let header = try Self.read(file, count: 16, at: offset)
        guard header.number(UInt64.self, at: 0) == id,
            let overflow = header.number(UInt32.self, at: 12)
        else { throw malformed }
        let count = (Int(overflow) + 1) * meta.pageBytes
        guard count <= min(budget, Self.pageBytesMax) else { throw malformed }
        budget -= count
        return try Self.read(file, count: count, at: offset)
    }

    private static func read(_ file: File, count: Int, at offset: Int) throws(EtcdDatabaseError)
        -> Bytes
    {
        try EtcdDatabaseError.disk { () throws(StorageError) in
            try file.read(count: count, at: offset)[...]
        }
    }

    private var malformed: EtcdDatabaseError { .malformedPage(file: file.path) }
}

private struct BoltMeta {
    let pageBytes: Int
    let root: UInt64
    let transaction: UInt64

    /// Returns nil unless `page` begins with an intact meta record.
    init?(_ page: ArraySlice<UInt8>) {
        let record = page.dropFirst(16)
        let checksum = record.prefix(56).reduce(UInt64(0xcbf2_9ce4_8422_2325)) {
            ($0 ^ UInt64($1)) &* 0x100_0000_01b3
        }
        guard record.number(UInt32.self, at: 0) == 0xED0C_DAED,
            record.number(UInt64.self, at: 56) == checksum,
            let size = record.number(UInt32.self, at: 8), (512...65536).contains(size),
            let root = record.number(UInt64.self, at: 16),
            let transaction = record.number(UInt64.self, at: 48)
        else { return nil }
        (pageBytes, self.root, self.transaction) = (Int(size), root, transaction)
    }
}

extension ArraySlice<UInt8> {
    /// Returns the little-endian number `offset` bytes into the slice, or nil past its end.
    fileprivate func number<Number: FixedWidthInteger>(_: Number.Type, at offset: Int) -> Number? {
        guard offset + Number.bitWidth / 8 <= count else { return nil }
        return withUnsafeBytes {
            Number(littleEndian: $0.loadUnaligned(fromByteOffset: offset, as: Number.self))
        }
    }
}
