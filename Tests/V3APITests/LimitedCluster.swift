import Foundation
import Platform
import ProcessSupport
import TestSupport
import Testing

/// Members with a memory limit, and the most memory that any of them has had. A container would
/// kill a member above its limit.
final class LimitedCluster {
    let cluster: KvdCluster
    let limitBytes: Int
    private let watch = SleepingLock((processes: [Int: Int32](), peakBytes: 0, isOver: false))
    private let thread: WorkerThread

    /// Elections are slow, because a debug build on a busy machine has long turns.
    init(size: Int, limitMiB: Int, _ flags: [String] = []) throws {
        limitBytes = limitMiB << 20
        cluster = try KvdCluster(
            size: size,
            extra: ["--max-memory-bytes", "\(limitBytes)", "--election-timeout", "5000"] + flags)
        thread = WorkerThread(named: "memory-watch") { [watch] in
            while !watch.wait(upTo: .milliseconds(5), orElse: false, { $0.isOver ? true : nil }) {
                let bytes = watch.withLock { $0.processes }.values.map(Self.anonymousBytes).max()
                watch.withLock { $0.peakBytes = max($0.peakBytes, bytes ?? 0) }
            }
        }
        for member in 0..<size { try start(member) }
        try cluster.waitReady()
    }

    deinit {
        watch.withLockAndWake { $0.isOver = true }
        thread.join()
    }

    var peakBytes: Int { watch.withLock { $0.peakBytes } }

    func start(_ member: Int) throws {
        try cluster.start(member)
        let process = cluster.members[member]?.processID
        watch.withLock { $0.processes[member] = process }
    }

    func kill(_ member: Int) {
        watch.withLock { $0.processes[member] = nil }
        cluster.killNine(member)
    }

    func leader() throws -> Int {
        try #require(
            cluster.members.indices.first {
                try cluster.client($0).request("GET", "/v2/stats/self").text.contains("StateLeader")
            })
    }

    func keys(_ member: Int = 0) throws -> KeysClient {
        let keys = try KeysClient(cluster, member)
        keys.grpc.timeout = .seconds(120)
        return keys
    }

    func requireWithinLimit(
        _ context: @autoclosure () -> String = "", sourceLocation: SourceLocation = #_sourceLocation
    ) throws {
        try #require(peakBytes <= limitBytes, "\(context())", sourceLocation: sourceLocation)
        for case let member? in cluster.members {
            try #require(
                member.isRunning, "\(context()): \(member.log.suffix(2000))",
                sourceLocation: sourceLocation)
        }
    }

    /// Leaves out the program's own pages, which the kernel can drop.
    static func anonymousBytes(of process: Int32) -> Int {
        ProcessFiles.number("RssAnon", of: process) ?? 0
    }
}
