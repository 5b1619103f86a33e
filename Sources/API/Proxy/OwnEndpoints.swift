internal import Addresses
internal import NIOCore

/// The URLs that this proxy listens on, to keep it from forwarding requests to itself.
struct OwnEndpoints {
    private let listening: [EndpointURL]
    /// This machine's addresses.
    private let machine: Set<String>

    /// - Parameter listening: the URLs with the ports that were bound.
    init(listening: [EndpointURL], machine: Set<String> = Self.ofThisMachine()) {
        (self.listening, self.machine) = (listening, machine)
    }

    func contains(_ url: EndpointURL) -> Bool {
        listening.contains { own in
            if own.isUnixSocket || url.isUnixSocket { return own.socketPath == url.socketPath }
            return own.port == url.port
                && (own.host == url.host
                    || own.isUnspecifiedHost && isOfThisMachine(url)
                    || url.isUnspecifiedHost && isOfThisMachine(own)
                    // `localhost` equals any loopback address.
                    || own.isLoopbackHost && url.isLoopbackHost
                        && (own.host == "localhost" || url.host == "localhost"))
        }
    }

    private func isOfThisMachine(_ url: EndpointURL) -> Bool {
        url.isLoopbackHost || url.isUnspecifiedHost || machine.contains(url.host)
    }

    static func ofThisMachine() -> Set<String> {
        let devices = (try? System.enumerateDevices()) ?? []
        return Set(devices.compactMap { $0.address?.ipAddress })
    }
}
