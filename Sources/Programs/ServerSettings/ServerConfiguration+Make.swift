internal import Addresses
internal import Cluster
internal import TextFormats

extension ServerConfiguration {
    /// Builds the configuration. Returns nil and adds a fault if `--initial-cluster` is malformed.
    /// If there are any faults, the result is only for further checks.
    static func make(
        from values: FlagValues, _ addresses: AddressPlaceholders,
        faults: inout [ConfigurationError]
    ) -> ServerConfiguration? {
        let arguments = ServerArguments.read(canonical: values.canonicalArguments)
        guard let bootstrap = bootstrapSource(arguments, values, faults: &faults) else {
            return nil
        }
        var configuration = ServerConfiguration(
            arguments, bootstrap: bootstrap, role: values.role, setFlags: values.setNames,
            notes: values.notes)
        configuration.readPorts(arguments)
        configuration.dnsServiceSuffix = arguments.discoverySrvName
        configuration.settingVariables = values.variables
        configuration.filePlaces = values.filePlaces
        configuration.readMode(arguments)
        configuration.notes += configuration.log.notes
        configuration.readFeatureGates(arguments)
        configuration.readKeySpace(arguments)
        configuration.dropUnusableMetricsURLs()
        configuration.emptyAddressVariables = AddressPlaceholders.variables.values.sorted()
            .filter(addresses.isEmpty)
        configuration.exampleAddress = addresses.example(for: "COREOS_PRIVATE_IPV4")
        faults += configuration.v2SwitchFaults()
        return configuration
    }

    private init(
        _ arguments: ServerArguments, bootstrap: BootstrapSource, role: ServerRole,
        setFlags: Set<String>, notes: [ConfigurationNote]
    ) {
        isCheckOnly = arguments.check
        name = arguments.name
        isDataDirectoryDefault = arguments.dataDir.isEmpty
        dataDirectory = arguments.dataDir.isEmpty ? "\(arguments.name).etcd" : arguments.dataDir
        walDirectory = arguments.walDir.nilIfEmpty
        snapshotEntryCount = arguments.snapshotCount == 0 ? 10000 : arguments.snapshotCount
        heartbeatInterval = arguments.heartbeatInterval.duration
        electionTimeout = arguments.electionTimeout.duration
        // A heartbeat of 0 has already been reported as a fault.
        electionTicks = Int(
            arguments.electionTimeout.count / max(1, arguments.heartbeatInterval.count))
        listenPeerURLs = arguments.listenPeerUrls.urls
        listenClientURLs = arguments.listenClientUrls.urls
        snapshotFilesMax = Int(clamping: arguments.maxSnapshots)
        walFilesMax = Int(clamping: arguments.maxWals)
        allowedOrigins = arguments.cors
        hostNames = Set(
            arguments.hostWhitelist.split(separator: ",").map { String($0).trimmingSpaces() })
        historyEventsCount = Int(clamping: arguments.historyEvents)
        historyBytesMax = Int(clamping: arguments.historyBytes)
        requestBytesMax = Int(clamping: arguments.maxRequestBytes)
        servesV2 = arguments.enableV2 && ["", "not-yet"].contains(arguments.v2Deprecation)
        servesV3 =
            arguments.enableV3 && (role != .discoveryService || setFlags.contains("enable-v3"))
        v3Limits = V3Limits(arguments, setFlags: setFlags)
        servesGateway = arguments.enableGrpcGateway
        keyBytesMax = Int(clamping: arguments.maxKeyBytes)
        connectionsMax = Self.limit(arguments.maxConnections)
        clientThreads = Self.limit(arguments.clientThreads)
        watchersMax = Self.limit(arguments.maxWatchers)
        memoryBytesMax = Self.limit(arguments.maxMemoryBytes)
        webPage = arguments.ui
        snapshotLogBytes = Int(clamping: arguments.snapshotBytes)
        verifyEntryCount = arguments.verifyEvery
        // At most 100 years, because `Duration` would overflow in sums.
        let scrubSeconds = min(arguments.scrubInterval, Milliseconds.maximum / 1000)
        scrubInterval = scrubSeconds == 0 ? nil : .seconds(Int64(scrubSeconds))
        walArchiveDirectory = arguments.walArchive.nilIfEmpty
        rejoins = arguments.rejoin

        advertisedPeerURLs = arguments.initialAdvertisePeerUrls.urls
        advertisedClientURLs = arguments.advertiseClientUrls.urls
        self.bootstrap = bootstrap
        initialClusterState = arguments.initialClusterState
        initialClusterToken = arguments.initialClusterToken
        discoveryFallback = arguments.discoveryFallback
        discoveryProxy = arguments.discoveryProxy.nilIfEmpty
        dnsServer = arguments.dnsServer.nilIfEmpty
        refusesUnsafeReconfiguration = arguments.strictReconfigCheck
        forcesNewCluster = arguments.forceNewCluster

        discoveryService =
            role == .discoveryService ? DiscoveryServiceSettings(arguments) : nil
        proxy = arguments.proxySettings
        clientTLS = arguments.clientTLS
        peerTLS = arguments.peerTLS
        tlsProtocol = TLSProtocolSettings(arguments)
        tokens = TokenSettings(arguments)
        // etcd takes 0 while it makes no certificate. A certificate's year has four digits.
        selfSignedYears = Int(min(max(arguments.selfSignedCertValidity, 1), 1000))
        skipsPeerAddressCheck =
            arguments.peerSkipClientSanVerification
            || arguments.experimentalPeerSkipClientSanVerification

        raftTuning = RaftTuning(arguments)
        grpcTuning = GRPCTuning(arguments)
        log = LogSettings(arguments)
        isDebugLogging = arguments.debug
        logPackageLevels = arguments.logPackageLevels
        self.setFlags = setFlags
        self.notes = notes
    }

    /// Returns the limit that a flag sets, or nil for 0, which means no limit.
    private static func limit(_ number: UInt64) -> Int? {
        number == 0 ? nil : Int(clamping: number)
    }

    /// Returns nil and adds a fault if `--initial-cluster` is malformed.
    private static func bootstrapSource(
        _ arguments: ServerArguments, _ values: FlagValues, faults: inout [ConfigurationError]
    ) -> BootstrapSource? {
        if !arguments.discovery.isEmpty { return .discovery(arguments.discovery) }
        if !arguments.discoverySrv.isEmpty { return .dns(arguments.discoverySrv) }
        do throws(EndpointURLError) {
            return .cluster(try InitialCluster(initialClusterText(arguments)))
        } catch {
            faults.append(
                ConfigurationError(
                    .start, "error setting up initial cluster: \(error)",
                    advice: "Write -initial-cluster as NAME=http://HOST:PORT,NAME=…."))
            return nil
        }
    }

    /// Returns the value of `--initial-cluster`. In its default, `--name` replaces the member's
    /// name.
    private static func initialClusterText(_ arguments: ServerArguments) -> String {
        guard arguments.initialCluster == FlagTable.defaultInitialCluster,
            !arguments.name.isEmpty
        else { return arguments.initialCluster }
        let urls = FlagTable.defaultPeerURLs.split(separator: ",")
        return urls.map { "\(arguments.name)=\($0)" }.joined(separator: ",")
    }
}

extension ServerArguments {
    fileprivate var proxySettings: ProxySettings {
        ProxySettings(
            mode: proxy, failureWait: proxyFailureWait.duration,
            refreshInterval: proxyRefreshInterval.duration, dialTimeout: proxyDialTimeout.limit,
            writeTimeout: proxyWriteTimeout.limit, readTimeout: proxyReadTimeout.limit)
    }

    /// The deprecated `ca-file` sets a trusted CA and requires client certificates.
    fileprivate var clientTLS: TLSSettings {
        TLSSettings(
            certificateFile: certFile.nilIfEmpty, keyFile: keyFile.nilIfEmpty,
            trustedCAFiles: [trustedCaFile, caFile].filter { !$0.isEmpty },
            isCertificateDemandedByFlag: clientCertAuth || !caFile.isEmpty, isAutomatic: autoTls,
            revocationListFile: clientCrlFile.nilIfEmpty,
            allowedCommonNames: clientCertAllowedCn.listItems,
            allowedHosts: clientCertAllowedHostname.listItems)
    }

    fileprivate var peerTLS: TLSSettings {
        TLSSettings(
            certificateFile: peerCertFile.nilIfEmpty, keyFile: peerKeyFile.nilIfEmpty,
            trustedCAFiles: [peerTrustedCaFile, peerCaFile].filter { !$0.isEmpty },
            isCertificateDemandedByFlag: peerClientCertAuth || !peerCaFile.isEmpty,
            isAutomatic: peerAutoTls, callingCertificateFile: peerClientCertFile.nilIfEmpty,
            callingKeyFile: peerClientKeyFile.nilIfEmpty,
            revocationListFile: peerCrlFile.nilIfEmpty,
            allowedCommonNames: peerCertAllowedCn.listItems,
            allowedHosts: peerCertAllowedHostname.listItems)
    }
}

extension String {
    fileprivate var nilIfEmpty: String? { isEmpty ? nil : self }
}
