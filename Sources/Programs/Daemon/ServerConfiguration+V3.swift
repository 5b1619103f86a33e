import GRPCServer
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
        return settings
    }

    var grpcSettings: GRPCSettings {
        var settings = GRPCSettings()
        // The margin lets a request that is a little too large get etcd's own error.
        settings.messageBytesMax = v3Limits.requestBytesMax + 512 << 10
        if clientTLS.isCertificateDemandedByFlag {
            settings.commonName = { PortSecurity.commonName(ofPeerOf: $0) }
        }
        return settings
    }
}
