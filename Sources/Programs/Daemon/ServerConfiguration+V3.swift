import GRPCServer
import Platform
import ServerSettings
import TLS
import V3API

/// The configurations of the v3 API and its transport.
extension ServerConfiguration {
    var v3Settings: V3Settings {
        var settings = V3Settings()
        settings.requestBytesMax = v3Limits.requestBytesMax
        settings.operationsMax = v3Limits.operationsMax
        (settings.watchersMax, settings.progressInterval) = (watchersMax, v3Limits.progressInterval)
        settings.isServed = servesV3
        settings.opensUnusedKeys = setFlags.contains("enable-v3")
        return settings
    }

    var grpcSettings: GRPCSettings {
        var settings = GRPCSettings()
        // The margin lets a request that is a little too large get etcd's own error.
        settings.messageBytesMax = v3Limits.requestBytesMax + 512 << 10
        settings.pingIntervalMin = grpcTuning.pingIntervalMin
        settings.keepaliveInterval = grpcTuning.keepaliveInterval
        settings.keepaliveTimeout = grpcTuning.keepaliveTimeout
        settings.streamsMax = grpcTuning.streamsMax
        // Each event loop has a cap of its own, which must leave room for the largest message.
        let loopsCount = max(1, clientThreadCount(processorCount: Processors.usableCount))
        let total = (memoryLimit ?? .max) / 8
        let ofOneLoop = min(settings.memoryBytesMax, total)
        settings.memoryBytesMax = max(
            min(ofOneLoop, total / loopsCount), 8 * settings.messageBytesMax)
        settings.loanBytesMax = max(0, ofOneLoop - settings.memoryBytesMax)
        if clientTLS.isCertificateDemandedByFlag {
            settings.commonName = { PortSecurity.commonName(ofPeerOf: $0) }
        }
        return settings
    }
}
