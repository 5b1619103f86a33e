import KVClient

/// The code examples of the documentation.
enum Examples {
    static func begin() async throws -> String? {
        let client = try KVClient(endpoints: ["http://127.0.0.1:2379"])
        try await client.set("/app/color", to: "green")
        let color = try await client.value(of: "/app/color")
        return color
    }

    static func compare(_ client: KVClient) async throws {
        let node = try await client.get("/app/count").node
        let count = Int(node.value ?? "") ?? 0
        do {
            try await client.compareAndSwap(
                "/app/count", .modifiedIndex(node.modifiedIndex), to: "\(count + 1)")
        } catch {
            guard error.code == .compareFailed else { throw error }
            print("somebody else has changed it: \(error)")
        }
    }

    static func follow(_ client: KVClient) async throws {
        let settings = try await client.tree("/app")
        for try await event in client.watch("/app", recursive: true, after: settings.storeIndex) {
            switch event {
            case .change(let change): print(change.action.rawValue, change.node.key)
            case .missed: print("read /app again")
            }
        }
    }

    static func stayAlive(_ client: KVClient) async throws {
        try await client.set("/app/workers/w1", to: "10.0.0.7", ttl: .seconds(30))
        while !Task.isCancelled {
            try await Task.sleep(for: .seconds(10))
            try await client.refresh("/app/workers/w1", ttl: .seconds(30))
        }
    }

    static func configure() throws -> KVClient {
        var configuration = KVClient.Configuration(
            endpoints: ["https://10.0.0.1:2379", "https://10.0.0.2:2379"],
            credentials: KVClient.Credentials(user: "app", password: "secret"),
            tls: TLSFiles(trustedAuthorities: "/etc/kvd/ca.pem"))
        configuration.answerTimeout = .seconds(3)
        let secureClient = try KVClient(configuration)
        return secureClient
    }
}

enum V3Examples {
    static func keys() async throws {
        let store = try KVClient(endpoints: ["http://127.0.0.1:2379"]).v3
        try await store.put("/app/color", "green")
        for entry in try await store.get(.prefix("/app/")).keyValues {
            print(entry.key, entry.value, entry.modRevision)
        }
    }

    static func lease(_ store: KVClient.V3) async throws {
        let lease = try await store.grantLease(ttl: .seconds(10))
        let election = try await store.transaction(
            if: [.isMissing("/app/leader")], then: [.put("/app/leader", "w1", lease: lease.id)])
        if election.succeeded { try await store.keepAlive(lease.id) }
    }

    static func watch(_ store: KVClient.V3) async throws {
        let settings = try await store.get(.prefix("/app/"))
        for try await event in store.watch(.prefix("/app/"), after: settings.revision) {
            switch event {
            case .changes(let changes): print(changes.map(\.key))
            case .missed: print("read /app/ again")
            }
        }
    }
}
