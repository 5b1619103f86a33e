package import Addresses
import TextFormats

/// Why discovery found no cluster.
package enum DiscoveryError: Error, Equatable, Sendable {
    /// The token has all its members, and this member is not one of them.
    case full
    /// This member's id is registered, but not by an unfinished start from this data dir.
    case previouslyRegistered
    /// The id is registered with another value, which means another name.
    case registeredOtherwise(value: String)
    /// This member had registered, but its key is gone.
    case registrationLost
    case refused(code: UInt64, message: String, cause: String, index: UInt64)
    case sizeIsBad(String)
    case badEndpoint(String)
    case invalidURL(String)
    case duplicateName(String)
    case duplicateURL(String)

    /// etcd's text, if etcd reports this fault.
    package var description: String {
        switch self {
        case .full: "discovery: cluster is full"
        case .previouslyRegistered, .registeredOtherwise: "discovery: found duplicate id"
        case .registrationLost: "discovery: own registration is gone"
        case .refused(let code, let message, let cause, let index):
            "\(code): \(message) (\(cause)) [\(index)]"
        case .sizeIsBad: "discovery: size key is bad"
        case .badEndpoint: "discovery: bad discovery endpoint"
        case .invalidURL: "discovery: invalid URL"
        case .duplicateName: "discovery: found duplicate name"
        case .duplicateURL(let cluster): "discovery cluster \(cluster) has duplicate url"
        }
    }

    func advice(url: ServiceURL, dataDirectory: String) -> String {
        switch self {
        case .full:
            "every slot of \(url) is taken: check that no member started twice with different "
                + "addresses, or create a token for more members"
        case .previouslyRegistered:
            "if this member ran before and its data is lost, remove it from the cluster and add it "
                + "again (member remove, member add, --initial-cluster-state existing). If another "
                + "machine advertises the same peer URLs, correct --initial-advertise-peer-urls. "
                + "If no member ever ran, use a new token"
        case .registeredOtherwise(let value):
            "\(value) is registered with this member's peer URLs: two machines advertise them, "
                + "or --name was changed since"
        case .registrationLost:
            "the token was deleted or has expired (kvd's service keeps one for seven days "
                + "unless its cluster is completed): use a new one"
        case .refused(100, _, _, _):
            "the token does not exist or has expired. Get one from the service "
                + "(curl HOST/new?size=3), or make it: curl -X PUT \(url)/_config/size -d value=3"
        case .refused: "see what curl \(url) says"
        case .sizeIsBad(let value):
            "\(url)/_config/size is \(value.quotedAsGo) and must be a positive number"
        case .badEndpoint(let problem):
            "\(url) is not a discovery endpoint (\(problem)). Check the token and the port. The "
                + "URL of an etcd or a plain kvd must include /v2/keys: "
                + "http://HOST:2379/v2/keys\(Discovery.registryPath)/TOKEN"
        case .invalidURL(let text): "the members registered invalid peer URLs: \(text)"
        case .duplicateName(let text):
            "members registered with the same --name: \(text). This token cannot be reused. Get a "
                + "new discovery URL, and start each member with a unique --name"
        case .duplicateURL: "give each member unique peer URLs, and use a new token"
        }
    }

    /// Returns the log lines that report the fault. The process then exits with code 1. Source:
    /// `reference/discovery.md` §2.
    package func notes(name: String, url: ServiceURL, dataDirectory: String) -> [DiscoveryNote] {
        let lines: [DiscoveryNote]
        switch self {
        case .previouslyRegistered, .registeredOtherwise:
            lines = [
                DiscoveryNote(
                    .error,
                    "member \(name.quotedAsGo) has previously registered with discovery service "
                        + "token (\(url))."),
                DiscoveryNote(
                    .error,
                    "But etcd could not find valid cluster configuration in the given data dir "
                        + "(\(dataDirectory))."),
            ]
        case .duplicateName:
            lines = [
                DiscoveryNote(
                    .error,
                    "member with duplicated name has registered with discovery service token"
                        + "(\(url)).")
            ]
        default:
            lines = [
                DiscoveryNote(.error, "failed to join discovery cluster (\(description))"),
                DiscoveryNote(
                    .info,
                    "discovery token \(url) was used, but failed to bootstrap the cluster."),
                DiscoveryNote(
                    .info,
                    "please generate a new discovery token and try to bootstrap again."),
            ]
        }
        return lines + [DiscoveryNote(.info, advice(url: url, dataDirectory: dataDirectory))]
    }
}

/// A log line.
package struct DiscoveryNote: Equatable, Sendable {
    package enum Level: Sendable { case error, warning, notice, info }

    package let level: Level
    package let text: String

    init(_ level: Level, _ text: String) { (self.level, self.text) = (level, text) }
}
