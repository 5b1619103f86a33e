import KVClient

/// A key that the v3 API does not have. It is no error there, and is one for kvctl.
struct KeyNotFound: Error, CustomStringConvertible {
    let key: ByteString

    var description: String { "Key not found (\(key))" }
}

/// The keys of the API that a command does not use. No command passes over them in silence.
struct OtherKeySpace {
    enum Finding {
        case nothing, keys
        /// Its auth is on, and does not show the keys.
        case hidden
        /// It has not answered in time.
        case unknown
    }

    private let client: KVClient
    /// The number of its API.
    let version: Int

    /// The questions are quick, and send no password, which may belong to the API in use.
    init?(like client: KVClient.Configuration, usesV3: Bool) {
        var configuration = KVClient.Configuration(endpoints: client.endpoints, tls: client.tls)
        configuration.learnsMembers = false
        (configuration.connectTimeout, configuration.answerTimeout) = (.seconds(1), .seconds(3))
        guard let client = try? KVClient(configuration) else { return nil }
        (self.client, version) = (client, usesV3 ? 2 : 3)
    }

    /// Looks for this key, and for keys below it.
    func look(for key: String) async -> Finding {
        version == 3 ? await lookInV3(ByteString(key)) : await lookInV2(key)
    }

    private func lookInV3(_ key: ByteString) async -> Finding {
        do { return try await V3KeySpace(client.v3).contains(key) ? .keys : .nothing } catch {
            if case .unreachable(let failures) = error { return finding(after: failures) }
            return error.status == .userNameEmpty ? .hidden : .nothing
        }
    }

    private func lookInV2(_ key: String) async -> Finding {
        var pages = client.pages(of: key, size: 1).makeAsyncIterator()
        do {
            guard let page = try await pages.next() else { return .nothing }
            return !page.isEmpty || !key.isEmpty && key != "/" ? .keys : .nothing
        } catch {
            if case .unreachable(let failures) = error { return finding(after: failures) }
            guard error.code == .unauthorized else { return .nothing }
            return (try? await client.isAuthEnabled()) == true ? .hidden : .nothing
        }
    }

    /// An API that is not served looks unreachable, too.
    private func finding(after failures: [EndpointFailure]) -> Finding {
        failures.map(\.reason).contains(where: TransportError.isTimeout) ? .unknown : .nothing
    }

    /// Says so if a copy of this directory lacks keys of this API, or may lack some.
    @discardableResult
    func noteOmission(below directory: String) async -> Finding {
        var finding = Finding.unknown
        for _ in 0..<3 where finding == .unknown { finding = await look(for: directory) }
        let fact: String
        switch finding {
        case .nothing: return finding
        case .keys: fact = "has keys"
        case .hidden: fact = "has auth on, and may have keys"
        case .unknown: fact = "did not answer, and may have keys"
        }
        Console.note(
            "kvctl: the v\(version) API \(fact), which are omitted. Run it with --api \(version) "
                + "for those.")
        return finding
    }
}

extension ConnectionOptions {
    /// Says so if the other API has this key, or keys below it.
    func hintAtOtherAPI(_ key: String) async {
        guard let other = otherKeySpace, await other.look(for: key) == .keys else { return }
        let name = key.isEmpty || key == "/" ? "keys" : key
        Console.note("kvctl: the v\(other.version) API has \(name). Add --api \(other.version).")
    }

    /// Says so if the other API has keys that need no password. Returns whether it has.
    @discardableResult
    func noteOpenKeysOfOtherAPI() async -> Bool {
        await OpenKeys.note(
            beside: isV3 ? .v3 : .v2, like: anonymous, as: "kvctl", option: Self.option)
    }
}
