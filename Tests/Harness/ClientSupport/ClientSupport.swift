package import KVClient
import ProcessSupport

extension KVClient {
    /// Returns a client whose time for a connection grows with the deadlines of the tests.
    package static func patient(_ configuration: Configuration) throws(KVClientError) -> KVClient {
        var configuration = configuration
        configuration.connectTimeout *= Patience.factor
        return try KVClient(configuration)
    }

    package static func patient(endpoints: [String]) throws(KVClientError) -> KVClient {
        try patient(Configuration(endpoints: endpoints))
    }
}
