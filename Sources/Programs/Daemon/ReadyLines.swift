import Addresses
import Cluster
import LogOutput
import Logging
import ServerSettings

/// The lines of etcd 3 that scripts and test tools wait for. They mean that the ports are served
/// and that the cluster has committed an entry of this member.
enum ReadyLines {
    static func write(_ configuration: ServerConfiguration) {
        let log = Logger(label: "embed")
        log.info("ready to serve client requests")
        guard configuration.mode.followsEtcd3 else { return }
        for url in configuration.listenClientURLs {
            let (address, isSecure) = (url.address, url.scheme == .https)
            if configuration.log.format == .text {
                log.info(
                    isSecure
                        ? "serving client requests on \(address)"
                        : """
                        serving insecure client requests on \(address), this is strongly \
                        discouraged!
                        """)
            } else {
                log.info(
                    isSecure
                        ? "serving client traffic securely"
                        : "serving client traffic insecurely; this is strongly discouraged!",
                    metadata: ["address": "\(address)"])
            }
        }
    }
}
