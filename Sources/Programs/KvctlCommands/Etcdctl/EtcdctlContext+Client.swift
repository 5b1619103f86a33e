import Glibc
import KVClient

extension EtcdctlContext {
    /// Returns a client. Fetches the member list first, unless `--no-sync` is given.
    func client() async throws -> ClusterClient {
        let client = try unsyncedClient(showsEndpoints: false)
        let isVerbose = global.bool("debug")
        if !global.bool("no-sync") {
            if isVerbose {
                Console.error(
                    """
                    start to sync cluster using \
                    endpoints(\(client.endpointTexts.joined(separator: ",")))
                    """
                )
            }
            try await sync(client)
            if isVerbose {
                Console.error(
                    "got endpoints(\(client.endpointTexts.joined(separator: ","))) after sync")
            }
        }
        if isVerbose { showEndpoints(client) }
        return client
    }

    func showEndpoints(_ client: ClusterClient) {
        Console.error("Cluster-Endpoints: \(client.endpointTexts.joined(separator: ", "))")
    }

    func unsyncedClient(showsEndpoints: Bool) throws -> ClusterClient {
        var settings = ClusterClient.Settings()
        let transport: HTTPTransport
        do throws(ClusterError) {
            settings.endpoints = try endpoints()
            transport = try self.transport()
        } catch {
            throw fail(error.description)
        }
        settings.timeout = global.duration("timeout")
        settings.showsCurl = global.bool("debug")
        settings.credentials = credentials()
        let client = ClusterClient(settings, transport)
        if showsEndpoints, settings.showsCurl { showEndpoints(client) }
        return client
    }

    private func sync(_ client: ClusterClient) async throws {
        do throws(ClusterError) {
            let members = try await client.listMembers(until: deadline)
            let urls = members.flatMap(\.clientURLs)
            // Keep the working endpoint if the list has not changed.
            if urls.sorted() != client.endpointTexts.sorted() { try client.use(urls) }
        } catch {
            if error == .noEndpoints {
                let endpoints = client.endpointTexts.joined(separator: ",")
                Console.error("etcd cluster has no published client endpoints.")
                Console.error(
                    """
                    Try '--no-sync' if you want to access non-published client \
                    endpoints(\(endpoints)).
                    """
                )
                throw fail(error, code: 4)
            }
            if error.isConnectionError { throw fail(error, code: 2) }
            // etcdctl next probes for etcd 0.4. If a different server answers, etcdctl is left
            // without an endpoint.
            if let failure = await oldClusterFailure(client) {
                throw fail(failure, code: failure.isConnectionError ? 2 : 4)
            }
            try? client.use([""])
        }
    }

    private func oldClusterFailure(_ client: ClusterClient) async -> ClusterError? {
        var last: ClusterError?
        for endpoint in client.endpoints {
            guard endpoint.scheme.hasPrefix("http") else {
                last = ClusterError(TransportError(.invalidURL, endpoint.text), endpoint)
                continue
            }
            do throws(TransportError) {
                let request = HTTPRequest("GET", endpoint.text + "/v2/peers")
                _ = try await client.transport.send(
                    request, headerTimeout: .seconds(5))
                last = nil
            } catch {
                last = ClusterError(error, endpoint)
            }
        }
        return last
    }

    // MARK: - Settings

    /// A flag's value, or that of the first environment variable that is not empty.
    private func setting(_ flag: String, _ variables: String...) -> String {
        let value = global.text(flag)
        if !value.isEmpty { return value }
        return variables.lazy.compactMap(Environment.value).first ?? ""
    }

    private func endpoints() throws(ClusterError) -> [GoURL] {
        let domain = setting("discovery-srv", "ETCDCTL_DISCOVERY_SRV")
        var texts: [String] = []
        if !domain.isEmpty { texts = try ServiceRecords.clientURLs(of: domain) }
        if texts.isEmpty {
            let given = [
                setting("endpoints", "ETCDCTL_ENDPOINTS"), setting("endpoint", "ETCDCTL_ENDPOINT"),
                setting("peers", "ETCDCTL_PEERS"),
                "http://127.0.0.1:2379,http://127.0.0.1:4001",
            ]
            texts = (given.first { !$0.isEmpty } ?? "")
                .split(separator: ",", omittingEmptySubsequences: false).map(String.init)
        }
        var urls: [GoURL] = []
        for text in texts {
            // Go 1.8 and later reject `127.0.0.1:2379`, but the released etcdctl accepts it.
            let isAddress = text.first?.isNumber ?? false
            var url = try GoURL(parsing: isAddress ? "http://" + text : text)
            if url.scheme.isEmpty { url.scheme = "http" }
            urls.append(try GoURL(parsing: url.text))
        }
        return urls
    }

    /// The endpoints and certificates, for `KeySpaceSurvey`; nil if they are invalid.
    var surveyConfiguration: KVClient.Configuration? {
        guard let urls = try? endpoints(), let files = try? tlsFiles() else { return nil }
        var configuration = KVClient.Configuration(endpoints: urls.map(\.text), tls: files)
        configuration.learnsMembers = false
        configuration.answerTimeout = global.duration("total-timeout")
        return configuration
    }

    private func tlsFiles() throws(ClusterError) -> TLSFiles {
        let authorities = setting("ca-file", "ETCDCTL_CA_FILE")
        let certificate = setting("cert-file", "ETCDCTL_CERT_FILE")
        let key = setting("key-file", "ETCDCTL_KEY_FILE")
        if certificate.isEmpty != key.isEmpty {
            throw ClusterError(
                "KeyFile and CertFile must both be present[key: \(key), cert: \(certificate)]")
        }
        for path in [certificate, key, authorities] where !path.isEmpty {
            guard access(path, R_OK) != 0 else { continue }
            throw ClusterError("open \(path): \(String(cString: strerror(errno)).lowercased())")
        }
        var files = TLSFiles()
        files.acceptsNoAuthorities = true
        if !certificate.isEmpty {
            if let problem = GoKeyPair.problem(certificate: certificate, key: key) {
                throw ClusterError(problem)
            }
            (files.certificate, files.key) = (certificate, key)
        }
        // A file without certificates is not an error. The client then trusts no server.
        if !authorities.isEmpty { files.trustedAuthorities = authorities }
        return files
    }

    func transport() throws(ClusterError) -> HTTPTransport {
        let (files, limit) = (try tlsFiles(), global.duration("total-timeout"))
        do throws(TransportError) {
            return try HTTPTransport(
                tls: files,
                connectTimeout: limit > .zero ? min(limit, .seconds(30)) : .seconds(30))
        } catch {
            let isKey = error.description.contains(TransportError.wrongKey)
            throw ClusterError(
                isKey ? "tls: private key does not match public key" : error.description)
        }
    }

    private func credentials() -> KVClient.Credentials? {
        let user = setting("username", "ETCDCTL_USERNAME")
        guard !user.isEmpty else { return nil }
        return KVClient.Credentials(parsing: user) { Password.ask("Password: ") }
    }
}
