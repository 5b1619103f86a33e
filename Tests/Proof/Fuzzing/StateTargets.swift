import EtcdFiles
import V2Store
import Platform
import ProtoWire
import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO

extension FuzzTarget {
    /// The uncompressed content of a `.ksnap` file.
    static let state = FuzzTarget(
        "state", "the content of a kvd snapshot", tokens: ["kvdstate\u{1}"]
    ) {
        input in
        let whole = decode { decoder throws(StateError) in try decoder.append(input) }
        let cut = decode { decoder throws(StateError) in
            var splitter = InputSplitter(of: input)
            try splitter.forEach(of: input) { piece throws(StateError) in
                try decoder.append(piece)
            }
        }
        try require(
            (try? decodeInBatches(input).get().contentHash) == (try? whole.get().contentHash),
            "another outcome in batches")
        switch (whole, cut) {
        case (.success(let whole), .success(let cut)):
            let written = StateEncoder.bytes(whole)
            try require(StateEncoder.bytes(cut) == written, "split input gives another state")
            let again = try requireSameWhenRead(whole)
            try require(StateEncoder.bytes(again) == written, "another state when written again")
            try requireUsable(whole)
            return true
        case (.failure(let whole), .failure(let cut)):
            try require(whole.code == cut.code, "in one piece: \(whole); cut: \(cut)")
            return false
        default:
            throw FuzzFinding("in one piece: \(whole); cut: \(cut)")
        }
    }

    /// A pool without threads has run each job when `append` returns, so any owner will do.
    private static func decodeInBatches(
        _ input: UnsafeRawBufferPointer
    ) -> Result<StateImage, StateError> {
        let pool = WorkerPool(named: "kvd-load", threadCount: 0)
        return decode(on: pool) { decoder throws(StateError) in
            var splitter = InputSplitter(of: input)
            try splitter.forEach(of: input) { piece throws(StateError) in
                try decoder.append(piece, keptBy: pool)
            }
        }
    }

    /// Returns the state that a snapshot of `image` gives.
    static func requireSameWhenRead(_ image: StateImage) throws(FuzzFinding) -> StateImage {
        let again = decode { decoder throws(StateError) in
            try StateEncoder.bytes(image).withUnsafeBufferPointer { bytes throws(StateError) in
                try decoder.append(UnsafeRawBufferPointer(bytes))
            }
        }
        guard case .success(let again) = again else {
            throw FuzzFinding("unreadable when written again: \(again)")
        }
        try require(again.contentHash == image.contentHash, "another hash when written again")
        return again
    }

    private static func decode(
        on pool: WorkerPool? = nil, _ feed: (inout StateDecoder) throws(StateError) -> Void
    ) -> Result<StateImage, StateError> {
        var decoder = StateDecoder(pool: pool)
        do throws(StateError) {
            try feed(&decoder)
            return .success(
                try decoder.finish(
                    index: 7, term: 2, confState: ConfState(members: [MemberID(1)]), clusterTime: 0)
            )
        } catch {
            return .failure(error)
        }
    }

    /// Checks that a decoded state works: it can be restored and encoded as etcd's, and keys can be
    /// written, deleted and expired.
    static func requireUsable(_ image: StateImage) throws(FuzzFinding) {
        let state = MemberState(options: StateOptions())
        state.restore(image, monotonic: 1)
        let written = state.image()
        try require(written.contentHash == image.contentHash, "another hash when restored")
        _ = EtcdSnapshot.encodeStore(written)
        for command in laterCommands {
            let entry = Entry(
                term: image.term, index: state.appliedIndex + 1, data: command.encoded())
            _ = state.apply(entry, monotonic: 2, wall: 2)
        }
    }

    private static let laterCommands: [Request] = {
        var put = Request(id: 1, method: .put, path: Array("/1/a/later".utf8), value: [0x76])
        put.expiration = 2_000_000_000_000_000_000
        var delete = Request(id: 2, method: .delete, path: Array("/1/a".utf8))
        (delete.isDirectory, delete.recursive) = (true, true)
        let post = Request(id: 3, method: .post, path: Array("/1".utf8), value: [0x76])
        var sync = Request(id: 4, method: .sync)
        sync.time = 4_000_000_000_000_000_000
        return [put, delete, post, sync]
    }()

    /// Log entries, applied in order. Each is preceded by its length in two bytes and by a byte
    /// that selects its kind.
    static let apply = {
        var target = FuzzTarget(
            "apply", "entries that a leader sent, applied", tokens: commandTokens
        ) {
            input in
            let state = MemberState(options: StateOptions())
            let entries = entries(in: input)
            for entry in entries { applyWhole(entry, to: state) }
            try requireUsable(state.image())
            return !entries.isEmpty
        }
        target.memoryPerByte = 256
        return target
    }()

    static func entries(in input: UnsafeRawBufferPointer) -> [Entry] {
        var (rest, entries) = (input, [Entry]())
        while rest.count > 3 {
            let end = min(rest.count, 3 + (Int(rest[0]) << 8 | Int(rest[1])))
            entries.append(
                Entry(
                    kind: rest[2] % 8 == 7 ? .confChange : .normal, term: 1,
                    index: UInt64(entries.count + 1), data: Array(rest[3..<end])))
            rest = UnsafeRawBufferPointer(rebasing: rest[end...])
        }
        return entries
    }

    /// Applies it as the next entry, in as many turns as it takes.
    static func applyWhole(_ entry: Entry, to state: MemberState) {
        var entry = entry
        entry.index = state.appliedIndex + 1
        while case .unfinished = state.apply(entry, monotonic: 1, wall: 1) {}
    }

    private static let commandTokens = [
        "/1/a", "/1", "/0/members/", "/0/version", "/2/users/", "PUT", "POST", "DELETE", "QGET",
        "SYNC",
        "GET", "{\"peerURLs\":[", "/raftAttributes", "/attributes", "/1/a/b/c", "//", "/../",
    ]

    /// The store's JSON inside etcd's snapshots.
    static let etcdStore = {
        var target = FuzzTarget("etcd-store", "the JSON of an etcd snapshot", tokens: storeTokens) {
            input in
            guard
                let image = try? EtcdSnapshot.decodeStore(
                    input, SnapshotMetadata(index: 7, term: 2))
            else { return false }
            if isText(input) { try requireSettled(image) } else { try requireUsable(image) }
            return true
        }
        // A few bytes of text can become a node with its slot in the tree and an event.
        (target.memoryPerByte, target.inputBytesMax) = (256, 1 << 14)
        return target
    }()

    /// etcd's `.snap` file.
    static let etcdSnapshot = {
        var target = FuzzTarget("etcd-snapshot", "a .snap file of etcd", tokens: storeTokens) {
            input in
            guard let image = try? EtcdSnapshot.decode(Array(input)) else { return false }
            if isText(input) { try requireSettled(image) } else { try requireUsable(image) }
            return true
        }
        (target.memoryPerByte, target.inputBytesMax) = (256, 1 << 14)
        target.repair = { repairEtcdSnapshot(&$0) }
        return target
    }()

    private static let storeTokens = [
        "{\"Root\":", "\"Path\":", "\"CreatedIndex\":", "\"ModifiedIndex\":", "\"ExpireTime\":",
        "\"0001-01-01T00:00:00Z\"", "\"Value\":", "\"Children\":", "\"WatcherHub\":",
        "\"EventHistory\":", "\"Queue\":", "\"Events\":", "\"action\":\"set\"",
        "\"action\":\"expire\"",
        "\"node\":", "\"prevNode\":", "\"ttl\":", "\"expiration\":", "\"2026-11-28T10:00:00Z\"",
        "\"CurrentIndex\":", "\"Stats\":", "null", "{", "}", "[", "]", "-9223372036854775808",
        "\"9999-12-31T23:59:59Z\"", "\"dir\":true", "\"key\":", "\"createdIndex\":",
        "\"modifiedIndex\":", "\"StartIndex\":", "\"isRefresh\":true", "\\u0000", "\\ud800",
    ]

    /// Whether the input is UTF-8. Other strings change when they are encoded as etcd does it.
    private static func isText(_ input: UnsafeRawBufferPointer) -> Bool {
        String(validating: input, as: UTF8.self) != nil
    }

    private static func requireSettled(_ image: StateImage) throws(FuzzFinding) {
        try requireUsable(image)
        let written = EtcdSnapshot.encode(image)
        guard let again = try? EtcdSnapshot.decode(written) else {
            throw FuzzFinding("unreadable when written again")
        }
        try require(again.contentHash == image.contentHash, "another hash when written again")
        let second = EtcdSnapshot.encode(again)
        try require(second == written, "another state when written again")
    }

    private static func repairEtcdSnapshot(_ bytes: inout [UInt8]) {
        var data: [UInt8] = []
        bytes.withUnsafeBytes { raw in
            var reader = WireReader(raw)
            while let field = try? reader.nextField() {
                guard field.number == 2, let found = try? reader.bytes(of: field) else {
                    guard (try? reader.skip(field)) != nil else { return }
                    continue
                }
                data = Array(found)
            }
        }
        guard !data.isEmpty else { return }
        let crc = UInt64(CRC32C.of(data))
        let size = WireSize.varintField(1, crc) + WireSize.bytesField(2, count: data.count)
        bytes = [UInt8](unsafeUninitializedCapacity: size) { memory, count in
            var writer = WireWriter(UnsafeMutableRawBufferPointer(memory))
            writer.varintField(1, crc)
            writer.bytesField(2, data)
            count = writer.count
        }
    }

    /// A `.ksnap` file, read from disk and received from a leader.
    static let snapshotFile = {
        var target = FuzzTarget("snapshot-file", "a .ksnap file", tokens: ["kvd snap", "kvd tail"])
        {
            input in
            let read = readSnapshot(input)
            let received = receiveSnapshot(input)
            try require(
                read.map { $0.contentHash } == received.map { $0.contentHash },
                "in place \(read == nil ? "refused" : "read"), but not so when received")
            guard let read else { return false }
            try requireUsable(read)
            return true
        }
        // Memory for decompressed blocks, twice, and the simulated disk.
        (target.memoryPerByte, target.memoryBytesBeside) = (256, 64 << 20)
        target.weight = 4
        target.repair = { repairSnapshotFile(&$0) }
        return target
    }()

    private static let snapshotName = SnapshotName(term: 2, index: 7, format: .kvd)

    private static func snapshotDirectory() -> SnapshotDirectory<SimulatedStorage> {
        SnapshotDirectory("/", storage: SimulatedStorage(seed: 1))
    }

    private static func readSnapshot(_ input: UnsafeRawBufferPointer) -> StateImage? {
        let directory = snapshotDirectory()
        directory.storage.replaceContents(of: "/s.ksnap", with: Array(input))
        guard let reader = try? SnapshotReader("/s.ksnap", storage: directory.storage) else {
            return nil
        }
        return try? StateImage.read(reader)
    }

    private static func receiveSnapshot(_ input: UnsafeRawBufferPointer) -> StateImage? {
        let directory = snapshotDirectory()
        guard let receiver = try? directory.receive(snapshotName) else { return nil }
        var splitter = InputSplitter(of: input)
        splitter.forEach(of: input) { try? receiver.append($0) }
        // Expects what the header says, because nearly all inputs would be refused otherwise.
        let metadata = SnapshotMetadata(index: input.word(48), term: input.word(40))
        var image: StateImage?
        _ = try? receiver.finish(expecting: metadata) { image = try StateImage.read($0) }
        return image
    }

    /// Corrects the checksums and lengths of header and trailer. Layouts: `Storage.SnapshotFormat`.
    private static func repairSnapshotFile(_ bytes: inout [UInt8]) {
        guard bytes.count >= 8 else { return }
        let headerEnd = Int(bytes.withUnsafeBytes { $0.half(4) }) + 8
        if headerEnd >= 108, headerEnd <= bytes.count {
            bytes.put(CRC32C.of(Array(bytes[..<(headerEnd - 4)])), at: headerEnd - 4)
        }
        let trailer = bytes.count - 40
        guard trailer >= 0 else { return }
        bytes.put(UInt64(trailer), at: trailer + 24)
        bytes.put(CRC32C.of(Array(bytes[..<trailer])), at: trailer + 32)
        bytes.put(CRC32C.of(Array(bytes[trailer..<(trailer + 36)])), at: trailer + 36)
    }
}

extension UnsafeRawBufferPointer {
    /// Reads a little-endian integer, or returns 0 past the end.
    func word(_ offset: Int) -> UInt64 {
        guard offset + 8 <= count else { return 0 }
        return UInt64(littleEndian: loadUnaligned(fromByteOffset: offset, as: UInt64.self))
    }

    func half(_ offset: Int) -> UInt32 {
        guard offset + 4 <= count else { return 0 }
        return UInt32(littleEndian: loadUnaligned(fromByteOffset: offset, as: UInt32.self))
    }
}

extension [UInt8] {
    /// Writes a little-endian integer.
    mutating func put<T: FixedWidthInteger>(_ value: T, at offset: Int) {
        Swift.withUnsafeBytes(of: value.littleEndian) { bytes in
            replaceSubrange(offset..<(offset + bytes.count), with: bytes)
        }
    }
}
