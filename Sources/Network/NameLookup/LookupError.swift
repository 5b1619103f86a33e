/// Why a name has no address, or an address no name. The text begins as that of Go's resolver.
package struct LookupError: Error, Equatable, CustomStringConvertible {
    package enum Code: Equatable, Sendable {
        /// The name server knows that there is no such record.
        case noSuchHost
        /// The lookup is still under way.
        case pending
        /// The lookup has failed for this reason, which says nothing about the name.
        case failed(String)
    }

    package let name: String
    package let code: Code

    package init(_ name: String, _ code: Code) { (self.name, self.code) = (name, code) }

    package var description: String {
        switch code {
        case .noSuchHost: "lookup \(name): no such host"
        case .pending: "lookup \(name): DNS has not answered yet"
        case .failed(let reason): "lookup \(name): DNS fails: \(reason)"
        }
    }

    package var advice: String {
        code == .noSuchHost
            ? "add \(name) to DNS or /etc/hosts, or correct the name"
            : "check the name servers of /etc/resolv.conf, or add \(name) to /etc/hosts"
    }
}
