import Addresses
import Cluster
import RouteServer
import V2API
import Discovery
import HTTPServer
import MemberEngine
import StateMachine
import Logging
import Platform
import ServerSettings
import StateRecovery
import Storage
import StorageIO
import TLS

/// The configurations of the server's parts.
extension ServerConfiguration {
    var storeOptions: StateOptions {
        var options = StateOptions()
        options.historyEventsMax = historyEventsCount
        options.historyBytesMax = historyBytesMax
        options.etcdLeaseTTLMin = Int64((electionTimeout * 1.5 / .seconds(1)).rounded(.up))
        options.etcdLearnersMax = keySpace.learnersMax
        return options
    }

    var v3Duties: V3DutySettings {
        var duties = V3DutySettings()
        duties.retention =
            keySpace.retainedTime.map { .time($0) }
            ?? keySpace.retainedRevisions.map { .revisions($0) }
        (duties.quotaBytes, duties.learnersMax) = (keySpace.quotaBytes, keySpace.learnersMax)
        duties.checkpointInterval = keySpace.writesLeaseCheckpoints ? .seconds(300) : nil
        duties.asksForV2 = setFlags.contains("enable-v2") && servesV2
        duties.etcdHadAuth = mode.start.databaseHasAuth
        return duties
    }

    /// The memory limit at this moment, or nil.
    var memoryLimit: Int? { MemoryLimit.ofServer(flag: memoryBytesMax)?.bytes }

    /// Reads the limit at each call, because a cgroup's can change.
    var presentCeiling: @Sendable () -> MemoryCeiling {
        { [memoryBytesMax] in
            .ofProcess(limitBytes: MemoryLimit.ofServer(flag: memoryBytesMax)?.bytes)
        }
    }

    /// Nothing shortens the history during a start, so it has to fit beside a full store.
    private var storeOptionsOfStart: StateOptions {
        var options = storeOptions
        options.historyBytesMax = min(options.historyBytesMax, (memoryLimit ?? .max) / 16 + 1)
        return options
    }

    /// Returns the router of `kvd discovery`, or nil for an ordinary member.
    func makeRouter() -> (any RequestRouter)? {
        guard let service = discoveryService else { return nil }
        let settings = DiscoveryService.Settings(
            tokenTTL: service.tokenTTL, advertisedURL: service.advertisedURL,
            scheme: listenClientURLs.first?.scheme ?? .http)
        return DiscoveryService(settings)
    }

    /// Logs a warning if the limit of open files does not allow `--max-connections`.
    ///
    /// - Parameter descriptorsEach: the number of descriptors for each client.
    func clientPort(descriptorsEach: Int = 1) -> ClientServerConfiguration {
        var port = ClientServerConfiguration()
        port.connections.allowedOrigins = allowedOrigins.origins
        port.connections.hostNames = hostNames
        port.http.formBytesMax = formBytesMax
        port.keyBytesMax = keyBytesMax
        port.watchersMax = watchersMax ?? .max
        port.webPage = webPage
        port.hasCommonNamesForV2 = mode.hasCommonNamesForV2
        port.servesV2 = servesV2
        port.opensKeys = setFlags.contains("enable-v2")
        if clientTLS.isCertificateDemandedByFlag {
            port.http.commonName = { PortSecurity.commonName(ofPeerOf: $0) }
        }
        let threadCount = clientThreadCount(processorCount: Processors.usableCount)
        let pairs = threadCount * DescriptorLimit.perClientThread
        let kept = DescriptorLimit.kept + pairs + uncountedConnectionsMax
        let room = (DescriptorLimit.freeCount - kept) / descriptorsEach
        port.connections.connectionsMax = min(connectionsMax ?? .max, max(1, room))
        if let wanted = connectionsMax, wanted > room {
            Logger(label: "etcdmain").warning(
                """
                --max-connections=\(wanted) is more than the open file limit allows; using \
                \(port.connections.connectionsMax). \
                \(DescriptorLimit.advice(toAdd: (wanted - room) * descriptorsEach))
                """)
        }
        return port
    }

    var walOptions: WALOptions {
        var options = WALOptions()
        options.segmentFilesMax = walFilesMax
        return options
    }

    var recoveryOptions: Recovery<PosixStorage>.Options {
        var options = Recovery<PosixStorage>.Options(
            store: storeOptionsOfStart, wal: walOptions,
            monotonic: MachineClock.sinceBootNanoseconds,
            unixSeconds: WallClock.unixNanoseconds / 1_000_000_000)
        options.memory = .ofProcess(limitBytes: memoryLimit)
        options.keptTail.bytes = min(options.keptTail.bytes, (memoryLimit ?? .max) / 128)
        return options
    }
}
