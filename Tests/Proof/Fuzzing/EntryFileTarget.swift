import BackupArchive
import RaftModel
import StateMachine
import StateRecovery
import Storage
import StorageIO

extension FuzzTarget {
    /// The uncompressed contents of a `.klog` file, which continues an empty state. The container
    /// around them is that of `snapshotFile`.
    static let entryFile = {
        var target = FuzzTarget(
            "entry-file", "a .klog of an archive: its label and entries",
            tokens: ["kvdlog01", "kvdlog02", "SYNC", "PUT", "/1/a"]
        ) { input in
            guard let count = input.first else { return false }
            let last = 1 + UInt64(count % 16)
            let contents = UnsafeRawBufferPointer(rebasing: input.dropFirst())
            let archive = try makeArchive(endingAt: last, contents)
            archive.verify { _, _ in }
            _ = try? archive.load(.time(1_700_000_002_000_000_000))
            // The header's hash is not that of the entries, so only earlier indices are restored.
            guard let state = try? archive.load(.index(last - 1)).state else { return false }
            try require(state.appliedIndex == last - 1, "index \(state.appliedIndex) of \(last)")
            return true
        }
        (target.memoryPerByte, target.memoryBytesBeside) = (256, 64 << 20)
        target.prefixesMax = 64
        return target
    }()

    private static func makeArchive(
        endingAt last: UInt64, _ contents: UnsafeRawBufferPointer
    ) throws -> Archive<SimulatedStorage> {
        func path(_ numbers: UInt64...) -> String {
            let digits = numbers.map { String($0, radix: 16) }
            return "/a/"
                + digits.map { String(repeating: "0", count: 16 - $0.count) + $0 }
                .joined(separator: "-")
        }
        let storage = SimulatedStorage(seed: 1)
        try storage.createDirectory("/a")
        var image = MemberState().image()
        (image.term, image.index) = (1, 1)
        var header = SnapshotHeader(image, member: MemberID(1), cluster: ClusterID(1), createdAt: 1)
        let snapshot = StateEncoder.bytes(image).withUnsafeBytes { file(header, $0) }
        storage.replaceContents(of: path(1, 1, 0, 1) + ".ksnap", with: snapshot)
        header.index = last
        storage.replaceContents(
            of: path(last, 1, 0, 1 << 62, 2) + ".klog", with: file(header, contents))
        return try Archive("/a", storage)
    }

    private static func file(_ header: SnapshotHeader, _ body: UnsafeRawBufferPointer) -> [UInt8] {
        let encoder = SnapshotEncoder(header)
        var bytes: [UInt8] = []
        encoder.start { bytes += $0 }
        if !body.isEmpty { encoder.append(body) { bytes += $0 } }
        encoder.finish { bytes += $0 }
        return bytes
    }
}
