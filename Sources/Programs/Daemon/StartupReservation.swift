import Logging
import NIOCore
import NIOPosix
import Platform
import ServerSettings
import Storage
import StorageIO

/// The locks of the data dir and all ports, taken before a start changes anything.
///
///     data dir's locks ──▶ ports bound ──▶ certificates, log, snapshots: files may be written
///
/// A second server with the same flags ends here and leaves no trace.
struct StartupReservation {
    /// How long another process may keep the data dir while it ends. An etcd that loses its quorum
    /// while it stops takes 7 s.
    static let patience = Duration.seconds(15)

    let group: MultiThreadedEventLoopGroup
    /// The client threads; nil if the thread of `group` serves clients.
    let clientGroup: MultiThreadedEventLoopGroup?
    /// nil for a proxy, whose dir only kvd locks.
    let directory: DataDirectoryReservation<PosixStorage>?
    let ports: ReservedPorts

    /// Blocks while another process has the data dir, or a host has no address yet.
    static func take(
        _ configuration: ServerConfiguration, isProxy: Bool
    ) throws(StartError) -> StartupReservation {
        let path = configuration.dataDirectory
        var directory: DataDirectoryReservation<PosixStorage>?
        if !isProxy {
            let storage = PosixStorage(descriptorWait: DescriptorWait.goesOn)
            directory = try waiting { () throws(DataDirectoryError) in
                try DataDirectoryReservation(
                    path, storage: storage, walPath: configuration.walDirectory)
            }
        }
        let processorCount = Processors.usableCount
        let threadCount =
            isProxy ? 0 : configuration.clientThreadCount(processorCount: processorCount)
        ThreadFailure.requireRoom(for: 1 + threadCount + SharedThreads.count(isProxy: isProxy))
        let group = startEngineThread()
        let clientGroup =
            threadCount == 0 ? nil : MultiThreadedEventLoopGroup(numberOfThreads: threadCount)
        // Tools such as top show the names.
        group.next().execute { WorkerThread.nameThis("kvd-engine") }
        if let clientGroup {
            for (number, loop) in clientGroup.makeIterator().enumerated() {
                loop.execute { WorkerThread.nameThis("kvd-client-\(number)") }
            }
        }
        SharedThreads.start(isProxy: isProxy)
        let peerURLs = isProxy ? [] : configuration.listenPeerURLs
        NameWait().require((peerURLs + configuration.listenClientURLs).hosts)
        // Another process may release its files before its ports.
        let ports = try ReservedPorts(
            configuration, isProxy: isProxy, group.next(), clients: clientGroup,
            patience: .seconds(1))
        return StartupReservation(
            group: group, clientGroup: clientGroup, directory: directory, ports: ports)
    }

    /// The engine frees the keys that the main thread loads, so they must share a heap.
    private static func startEngineThread() -> MultiThreadedEventLoopGroup {
        MainHeap.findThread {
            MultiThreadedEventLoopGroup(numberOfThreads: 1)
        } isServed: { group in
            guard DescriptorLimit.freeCount > DescriptorLimit.perEventLoop else { return true }
            return (try? group.next().submit { MainHeap.servesThisThread }.wait()) ?? true
        } stop: { group in
            try? group.syncShutdownGracefully()
        }
    }

    /// Releases a member's ports, and binds the client ports for a proxy, which has one thread.
    func becomingProxy(
        _ configuration: ServerConfiguration
    ) throws(StartError) -> StartupReservation {
        ports.releaseMemberPorts()
        guard clientGroup != nil else { return self }
        ports.releaseClients()
        let ports = try ReservedPorts(
            configuration, isProxy: true, group.next(), clients: nil, patience: .seconds(1))
        return StartupReservation(
            group: group, clientGroup: nil, directory: directory, ports: ports)
    }

    /// Repeats `body` while another process has the data dir and may be ending, because scripts
    /// stop a server and start the next one without waiting.
    static func waiting<Result>(
        _ body: () throws(DataDirectoryError) -> Result
    ) throws(StartError) -> Result {
        let deadline = ContinuousClock.now + patience
        var hasSaid = false
        while true {
            do throws(DataDirectoryError) { return try body() } catch {
                guard case .inUse = error.code, ContinuousClock.now < deadline else {
                    throw StartError("etcdmain", "\(error)")
                }
                if !hasSaid {
                    let seconds = patience.components.seconds
                    Logger(label: "etcdmain").notice(
                        "\(error.problem) Waiting up to \(seconds) s for it to exit")
                    hasSaid = true
                }
            }
            rest()
        }
    }

    /// The pause between two attempts.
    static func rest() { MachineClock.sleep(nanoseconds: 20_000_000) }
}
