internal import Addresses
internal import Cluster
internal import Platform
internal import TextFormats

extension ServerConfiguration {
    /// Builds the configuration. Returns nil and adds a fault if `--initial-cluster` is malformed.
    /// If there are any faults, the result is only for further checks.
    static func make(
        from values: FlagValues, _ addresses: AddressPlaceholders,
        faults: inout [ConfigurationError]
    ) -> ServerConfiguration? {
        guard let bootstrap = bootstrapSource(values, faults: &faults) else { return nil }
        var configuration = ServerConfiguration(values, bootstrap: bootstrap)
        configuration.readPorts(values)
        configuration.readMode(values)
        configuration.notes += configuration.log.notes
        configuration.readFeatureGates(values)
        configuration.noteUnusedRetention(values)
        configuration.dropUnusableMetricsURLs()
        configuration.emptyAddressVariables = AddressPlaceholders.variables.values.sorted()
            .filter(addresses.isEmpty)
        configuration.exampleAddress = addresses.example(for: "COREOS_PRIVATE_IPV4")
        faults += configuration.v2SwitchFaults()
        return configuration
    }

    private init(_ values: FlagValues, bootstrap: BootstrapSource) {
        isCheckOnly = values.check
        name = values.name
        isDataDirectoryDefault = values.dataDir.isEmpty
        dataDirectory = values.dataDirectory
        walDirectory = values.walDir
        snapshotEntryCount =
            values.snapshotCount == 0 ? Defaults.snapshotEntryCount : values.snapshotCount
        heartbeatInterval = Duration(clamping: values.heartbeatInterval, times: .milliseconds(1))
        electionTimeout = Duration(clamping: values.electionTimeout, times: .milliseconds(1))
        // A heartbeat of 0 has already been reported as a fault.
        electionTicks = Int(
            electionTimeout.inMilliseconds / max(1, heartbeatInterval.inMilliseconds))
        listenPeerURLs = values.listenPeerUrls
        listenClientURLs = values.listenClientUrls
        snapshotFilesMax = values.maxSnapshots
        walFilesMax = values.maxWals
        allowedOrigins = values.cors
        hostNames = Set(
            values.hostWhitelist.split(separator: ",").map { String($0).trimmingSpaces() })
        historyEventsCount = values.historyEvents
        historyBytesMax = values.historyBytes
        requestBytesMax = values.maxRequestBytes
        servesV2 = values.enableV2 && ["", "not-yet"].contains(values.v2Deprecation)
        let isService = values.role == .discoveryService
        servesV3 = values.enableV3 && (!isService || values.isSet("enable-v3"))
        v3Limits = V3Limits(values)
        keySpace = KeySpaceSettings(values)
        servesGateway = values.enableGrpcGateway
        keyBytesMax = values.maxKeyBytes
        connectionsMax = values.maxConnections
        clientThreads = values.clientThreads
        watchersMax = values.maxWatchers
        memoryBytesMax = values.maxMemoryBytes
        webPage = values.ui
        snapshotLogBytes = values.snapshotBytes
        verifyEntryCount = values.verifyEvery
        scrubInterval = values.scrubInterval
        archive = ArchiveSettings(values)
        auditLogPath = values.auditLog
        rejoins = values.rejoin

        advertisedPeerURLs = values.initialAdvertisePeerUrls
        advertisedClientURLs = values.advertiseClientUrls
        self.bootstrap = bootstrap
        initialClusterState = values.initialClusterState
        initialClusterToken = values.initialClusterToken
        discoveryFallback = values.discoveryFallback
        discoveryProxy = values.discoveryProxy
        dnsServer = values.dnsServer
        dnsServiceSuffix = values.discoverySrvName
        refusesUnsafeReconfiguration = values.strictReconfigCheck
        forcesNewCluster = values.forceNewCluster

        discoveryService = isService ? DiscoveryServiceSettings(values) : nil
        proxy = ProxySettings(values)
        clientTLS = .ofClients(values)
        peerTLS = .ofPeers(values)
        tlsProtocol = TLSProtocolSettings(values)
        tokens = TokenSettings(values)
        // etcd takes 0 while it makes no certificate. A certificate's year has four digits.
        selfSignedYears = Int(min(max(values.selfSignedCertValidity, 1), 1000))
        skipsPeerAddressCheck =
            values.peerSkipClientSanVerification
            || values.experimentalPeerSkipClientSanVerification

        raftTuning = RaftTuning(values)
        grpcTuning = GRPCTuning(values)
        log = LogSettings(values)
        isDebugLogging = values.debug
        logPackageLevels = values.logPackageLevels
        (setFlags, settingVariables) = (values.setNames, values.variables)
        (filePlaces, notes) = (values.filePlaces, values.notes)
    }

    /// Returns nil and adds a fault if `--initial-cluster` is malformed.
    private static func bootstrapSource(
        _ values: FlagValues, faults: inout [ConfigurationError]
    ) -> BootstrapSource? {
        if !values.discovery.isEmpty { return .discovery(values.discovery) }
        if !values.discoverySrv.isEmpty { return .dns(values.discoverySrv) }
        do throws(EndpointURLError) {
            return .cluster(try InitialCluster(initialClusterText(values)))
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
    private static func initialClusterText(_ values: FlagValues) -> String {
        guard values.initialCluster == FlagTable.defaultInitialCluster,
            !values.name.isEmpty
        else { return values.initialCluster }
        let urls = FlagTable.defaultPeerURLs.split(separator: ",")
        return urls.map { "\(values.name)=\($0)" }.joined(separator: ",")
    }
}

extension ProxySettings {
    fileprivate init(_ values: FlagValues) {
        mode = values.proxy
        (failureWait, refreshInterval) = (values.proxyFailureWait, values.proxyRefreshInterval)
        dialTimeout = values.proxyDialTimeout.nilIfZero
        writeTimeout = values.proxyWriteTimeout.nilIfZero
        readTimeout = values.proxyReadTimeout.nilIfZero
    }
}

extension TLSSettings {
    /// The deprecated `ca-file` sets a trusted CA and requires client certificates.
    fileprivate static func ofClients(_ values: FlagValues) -> TLSSettings {
        TLSSettings(
            certificateFile: values.certFile, keyFile: values.keyFile,
            trustedCAFiles: [values.trustedCaFile, values.caFile].compactMap { $0 },
            isCertificateDemandedByFlag: values.clientCertAuth || values.caFile != nil,
            isAutomatic: values.autoTls, revocationListFile: values.clientCrlFile,
            allowedCommonNames: values.clientCertAllowedCn,
            allowedHosts: values.clientCertAllowedHostname)
    }

    fileprivate static func ofPeers(_ values: FlagValues) -> TLSSettings {
        TLSSettings(
            certificateFile: values.peerCertFile, keyFile: values.peerKeyFile,
            trustedCAFiles: [values.peerTrustedCaFile, values.peerCaFile].compactMap { $0 },
            isCertificateDemandedByFlag: values.peerClientCertAuth || values.peerCaFile != nil,
            isAutomatic: values.peerAutoTls, callingCertificateFile: values.peerClientCertFile,
            callingKeyFile: values.peerClientKeyFile, revocationListFile: values.peerCrlFile,
            allowedCommonNames: values.peerCertAllowedCn,
            allowedHosts: values.peerCertAllowedHostname)
    }
}
