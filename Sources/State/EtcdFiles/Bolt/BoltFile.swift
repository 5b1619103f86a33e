import Glibc
import StorageIO

/// Reads the buckets of a bbolt file as a stream. It holds one page for each level of a tree.
///
/// Most pages have no checksum, so the walk checks all that a tree promises: each page has its own
/// id, records lie within their page, and keys ascend. The time is linear in the file's size.
struct BoltFile<File: StorageFile> {
    typealias Bytes = UnsafeRawBufferPointer
    /// The bytes are valid during the call. Returns whether to continue.
    typealias Visit = (_ key: Bytes, _ value: Bytes) throws(EtcdDatabaseError) -> Bool

    private struct Walk {
        let isReversed: Bool
        /// A tree has no page twice, which bounds the walk through a damaged one.
        var budgetBytes: Int
        var lastKey: [UInt8] = []
    }

    private let file: File
    private let memory: MemoryCeiling
    private let meta: BoltMeta
    /// The size of the pages in use.
    let usedBytes: Int
    private var buckets: [[UInt8]: [UInt8]] = [:]

    private static var depthMax: Int { 32 }
    private static var bucketsMax: Int { 1000 }

    init(_ file: File, within memory: MemoryCeiling = .unlimited) throws(EtcdDatabaseError) {
        (self.file, self.memory) = (file, memory)
        meta = try Self.newestMeta(of: file)
        let sizeBytes = try EtcdDatabaseError.disk { () throws(StorageError) in
            try file.sizeBytes()
        }
        guard meta.pageCount <= UInt64(sizeBytes / meta.pageBytes) else {
            throw .damaged(file: file.path, "it is truncated at byte \(sizeBytes)")
        }
        usedBytes = Int(meta.pageCount) * meta.pageBytes
        buckets = try readBuckets()
    }

    /// Whether a running etcd has committed since the file was opened. It may then have reused
    /// pages that were read.
    var hasChanged: Bool { (try? Self.newestMeta(of: file)) != meta }

    /// In the order of their bytes.
    var bucketNames: [String] {
        buckets.keys.sorted { $0.lexicographicallyPrecedes($1) }.map {
            String(decoding: $0, as: UTF8.self)
        }
    }

    func has(_ bucket: String) -> Bool { buckets[Array(bucket.utf8)] != nil }

    func isEmpty(_ bucket: String) throws(EtcdDatabaseError) -> Bool {
        var isEmpty = true
        try forEach(in: bucket) { _, _ in
            isEmpty = false
            return false
        }
        return isEmpty
    }

    func damage(_ problem: String) -> EtcdDatabaseError { .damaged(file: file.path, problem) }

    /// Throws unless a page or a copy of `bytes` fits.
    func requireMemory(_ bytes: Int) throws(EtcdDatabaseError) {
        do { try memory.requireStep(bytes) } catch { throw .memoryShortage }
    }

    /// Visits a bucket's records in the order of their keys. A missing bucket has none.
    func forEach(
        in bucket: String, isReversed: Bool = false, _ visit: Visit
    ) throws(EtcdDatabaseError) {
        guard let header = buckets[Array(bucket.utf8)] else { return }
        var walk = Walk(isReversed: isReversed, budgetBytes: usedBytes)
        _ = try header.span.bytes.withUnsafeBytes { header throws(EtcdDatabaseError) in
            let root = header.little(UInt64.self, at: 0)
            guard root == 0 else { return try visitPage(root, depth: 0, &walk, visit) }
            let inline = Bytes(rebasing: header[BoltFormat.bucketHeaderBytes...])
            return try visitElements(of: inline, id: meta.root, depth: 0, &walk, visit)
        }
    }

    /// Whether the file begins like a bbolt file, even if it is damaged further on.
    static func recognizes(_ file: File) throws(StorageError) -> Bool {
        do throws(EtcdDatabaseError) { _ = try newestMeta(of: file) } catch {
            if case .storage(let cause) = error { throw cause }
            return false
        }
        return true
    }

    private static func newestMeta(of file: File) throws(EtcdDatabaseError) -> BoltMeta {
        // The first meta page may be torn, and with it the offset of the second.
        var metas: [BoltMeta] = []
        for offset in [0] + (9...16).map({ 1 << $0 }) {
            let page = try EtcdDatabaseError.disk { () throws(StorageError) in
                try file.read(count: BoltMeta.sizeBytes, at: offset)
            }
            guard let meta = page.withUnsafeBytes(BoltMeta.decode) else { continue }
            if offset == 0 || offset == meta.pageBytes { metas.append(meta) }
        }
        guard let newest = metas.max(by: { $0.transaction < $1.transaction }) else {
            throw .damaged(file: file.path, "it has no intact meta page")
        }
        return newest
    }

    private func readBuckets() throws(EtcdDatabaseError) -> [[UInt8]: [UInt8]] {
        var buckets: [[UInt8]: [UInt8]] = [:]
        var walk = Walk(isReversed: false, budgetBytes: usedBytes)
        _ = try visitPage(meta.root, depth: 0, &walk) { name, header throws(EtcdDatabaseError) in
            guard header.count >= BoltFormat.bucketHeaderBytes, buckets.count < Self.bucketsMax
            else { throw malformed(meta.root, "is not a list of buckets") }
            buckets[Array(name)] = Array(header)
            return true
        }
        return buckets
    }

    /// Reads a page with its overflow pages. Returns false if `visit` ended the walk.
    private func visitPage(
        _ id: UInt64, depth: Int, _ walk: inout Walk, _ visit: Visit
    ) throws(EtcdDatabaseError) -> Bool {
        guard id >= 2, id < meta.pageCount else { throw malformed(id, "is not in use") }
        var page = UnsafeMutableRawBufferPointer.allocate(byteCount: meta.pageBytes, alignment: 8)
        defer { page.deallocate() }
        try read(id, into: page)
        guard Bytes(page).little(UInt64.self, at: 0) == id else {
            throw malformed(id, "has another page's id")
        }
        let count = UInt64(Bytes(page).little(UInt32.self, at: 12)) + 1
        guard count <= meta.pageCount - id else { throw malformed(id, "ends after the file") }
        walk.budgetBytes -= Int(count) * meta.pageBytes
        guard walk.budgetBytes >= 0, depth < Self.depthMax else {
            throw malformed(id, "is part of a cycle")
        }
        if count > 1 {
            try requireMemory(Int(count) * meta.pageBytes)
            page.deallocate()
            page = .allocate(byteCount: Int(count) * meta.pageBytes, alignment: 8)
            try read(id, into: page)
        }
        return try visitElements(of: Bytes(page), id: id, depth: depth, &walk, visit)
    }

    private func visitElements(
        of page: Bytes, id: UInt64, depth: Int, _ walk: inout Walk, _ visit: Visit
    ) throws(EtcdDatabaseError) -> Bool {
        guard page.count >= BoltFormat.headerBytes else { throw malformed(id, "is cut short") }
        let flags = page.little(UInt16.self, at: 8)
        let count = Int(page.little(UInt16.self, at: 10))
        // Records that overlap could claim many times the file's size.
        var roomBytes = page.count - BoltFormat.headerBytes - count * BoltFormat.elementBytes
        guard flags == BoltFormat.leafFlag || (flags == BoltFormat.branchFlag && count > 0),
            roomBytes >= 0, count > 0 || depth == 0
        else { throw malformed(id, "is not a tree page") }
        for position in 0..<count {
            let index = walk.isReversed ? count - 1 - position : position
            let offset = BoltFormat.headerBytes + index * BoltFormat.elementBytes
            if flags == BoltFormat.branchFlag {
                let child = page.little(UInt64.self, at: offset + 8)
                guard try visitPage(child, depth: depth + 1, &walk, visit) else { return false }
                continue
            }
            let start = offset + Int(page.little(UInt32.self, at: offset + 4))
            let middle = start + Int(page.little(UInt32.self, at: offset + 8))
            let end = middle + Int(page.little(UInt32.self, at: offset + 12))
            roomBytes -= end - start
            guard start < middle, end <= page.count, roomBytes >= 0 else {
                throw malformed(id, "has a record that does not fit into it")
            }
            let key = Bytes(rebasing: page[start..<middle])
            guard Self.advance(&walk, to: key) else { throw malformed(id, "has keys out of order") }
            guard try visit(key, Bytes(rebasing: page[middle..<end])) else { return false }
        }
        return true
    }

    /// Returns whether `key`, which is not empty, may follow the last one.
    private static func advance(_ walk: inout Walk, to key: Bytes) -> Bool {
        let order = walk.lastKey.withUnsafeBytes { last -> Int? in
            guard !last.isEmpty, let old = last.baseAddress, let new = key.baseAddress else {
                return nil
            }
            let order = Int(memcmp(new, old, min(key.count, last.count)))
            return order == 0 ? key.count - last.count : order
        }
        walk.lastKey.removeAll(keepingCapacity: true)
        walk.lastKey.append(contentsOf: key)
        return order.map { walk.isReversed ? $0 < 0 : $0 > 0 } ?? true
    }

    private func read(
        _ id: UInt64, into page: UnsafeMutableRawBufferPointer
    ) throws(EtcdDatabaseError) {
        let count = try EtcdDatabaseError.disk { () throws(StorageError) in
            try file.read(into: page, at: Int(id) * meta.pageBytes)
        }
        guard count == page.count else { throw malformed(id, "is cut short") }
    }

    private func malformed(_ id: UInt64, _ problem: String) -> EtcdDatabaseError {
        damage("page \(id) \(problem)")
    }
}
