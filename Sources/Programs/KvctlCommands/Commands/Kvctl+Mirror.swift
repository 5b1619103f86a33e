import ArgumentParser
import KVClient

extension Kvctl {
    struct Mirror: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Copy a live store to another one, and follow its changes.",
            discussion: """
                --from copies an etcd 2, or an etcd 3 with --enable-v2, to the cluster of \
                --endpoints. When it reports that it is following the changes, clients can switch. \
                --to copies the cluster of --endpoints to an etcd 3, for programs that read there. \
                Keys with a TTL still expire; in etcd 3 they get a lease.

                Keys whose names begin with _ are not in listings: name their directories with \
                --hidden.

                With --api 3 it copies v3 keys to v3 keys, in either direction, with their leases. \
                This is also the default without --api and --prune if the source has v3 data and \
                no v2 keys.
                """)
        @OptionGroup var connection: ConnectionOptions
        @Option(help: ArgumentHelp("Client URLs of the store to copy.", valueName: "urls"))
        var from: String?
        @Option(
            help: ArgumentHelp(
                "Client URLs of the target etcd 3 or kvd. Keys are written to v3.",
                valueName: "urls"))
        var to: String?
        @OptionGroup(title: "The other store") var other: OtherStoreOptions
        @Option(help: "Only this directory. Default: all keys.")
        var directory: String?
        @Option(
            help: ArgumentHelp(
                "A hidden directory to copy as well (repeatable).", valueName: "directory")
        )
        var hidden: [String] = []
        @Flag(help: "Delete keys that exist only on the target.")
        var prune = false
        @Flag(help: "Copy once, and end.")
        var once = false
        @Flag(help: "Report differences without copying.")
        var check = false

        func validate() throws {
            guard (from == nil) != (to == nil) else {
                throw ValidationError("Give --from or --to.")
            }
            // An unset variable in a script must not select, and prune, the whole store.
            guard directory != "", !hidden.contains("") else {
                throw ValidationError("A directory name is empty. Use / for the whole store.")
            }
        }

        func run() async throws {
            let urls = ConnectionOptions.urls(from ?? to ?? "")
            var connection = connection
            // A source without v2 keys must not make --prune remove the target's v3 keys.
            if prune ? to != nil : hidden.isEmpty {
                let source = from.map { _ in KVClient.Configuration(endpoints: urls, tls: other.tls)
                }
                try await connection.chooseAPI(
                    for: .keys(hidden.first ?? directory ?? ""), in: source, isQuiet: true)
                guard !prune || !connection.isV3 || self.connection.isAPIGiven else {
                    throw CommandError.usage(
                        "the source has only v3 keys. With --prune, add --api 3 to copy them, or "
                            + "--api 2 to delete the target's keys.")
                }
            }
            let own = try await MirrorEnds.client(like: connection.client())
            let remote = try await MirrorEnds.client(
                like: other.client(urls, timeout: connection.timeout))
            let (source, target) = from == nil ? (own, remote) : (remote, own)
            let omission = await OtherKeySpace(like: source.configuration, usesV3: connection.isV3)?
                .noteOmission(below: directory ?? "")
            let skipped = SkippedKeys()
            let engines: [MirrorEngine] =
                connection.isV3
                ? [try await engine(from: source.v3, to: target.v3, skipped)]
                : try await self.engines(from: source, to: target, skipped)
            if check { try await compare(engines) } else { try await copy(engines) }
            guard skipped.count == 0 else {
                throw CommandError(
                    "\(skipped.count) not copied. Raise the target's --max-request-bytes.")
            }
            // A script switches the source off when the check succeeds.
            if check, from != nil, !self.connection.isAPIGiven, omission ?? .nothing != .nothing {
                throw CommandError(
                    "the v3 keys are not compared. Check with --api 2, and with --api 3.")
            }
        }

        private func engine(
            from source: KVClient.V3, to target: KVClient.V3, _ skipped: SkippedKeys
        )
            async throws -> MirrorEngine
        {
            let prefix = directory.map { ByteString($0).asDirectory } ?? ""
            do {
                try await MirrorEnds.checkDistinct(source: source, target: target, below: prefix)
            } catch let error as V3ClientError {
                // A comparison needs no right to write.
                guard check, error.status == .permissionDenied else { throw error }
            }
            let name = prefix == "" ? "all keys" : prefix.description
            return MirrorEngine(name: name, prunes: prune) { _, late in
                RevisionPass(
                    source: source, target: target, prefix: prefix, skipped: skipped, late: late)
            }
        }

        private func engines(from source: KVClient, to client: KVClient, _ skipped: SkippedKeys)
            async throws -> [MirrorEngine]
        {
            let directory = directory ?? "/"
            let target: any MirrorTarget
            if from != nil {
                do {
                    try await MirrorEnds.checkDistinct(
                        source: source, target: client, below: directory)
                } catch let error as KVClientError {
                    // A comparison needs no right to write.
                    guard check, error.code == .unauthorized else { throw error }
                }
                target = KeysTarget(client)
            } else {
                Console.note(
                    "One-way: keys are copied to etcd 3 and never back. Do not use it for locks, "
                        + "or for keys that both sides write.")
                target = try await Etcd3Target(client)
            }
            let scopes = MirrorScope.distinct([directory] + hidden)
            let emptied = EmptiedScopes(scopes)
            return scopes.map { scope in
                MirrorEngine(name: scope.directory, prunes: prune) {
                    try await TreePass(
                        $0, source: source, target: target, scope: scope, skipped: skipped,
                        emptied: emptied, late: $1)
                }
            }
        }

        private func copy(_ engines: [MirrorEngine]) async throws {
            try await withThrowingTaskGroup(of: Void.self) { group in
                for engine in engines { group.addTask { try await engine.run(follows: !once) } }
                // The first failure ends the others, which would otherwise follow for good.
                for try await _ in group {}
            }
        }

        private func compare(_ engines: [MirrorEngine]) async throws {
            var count = 0
            for engine in engines {
                try await engine.differences { difference, key in
                    Console.print(lines: [Array("\(difference.rawValue) \(key)".utf8)])
                    count += 1
                }
            }
            Console.note(count == 0 ? "no difference" : "\(count) differences")
            if count > 0 { throw Exit(1) }
        }
    }
}

/// Connection options for the second store, which `--endpoints` does not name.
struct OtherStoreOptions: ParsableArguments {
    @Option(help: ArgumentHelp("A user there, or USER:PASSWORD.", valueName: "user"))
    var otherUser: String?
    @Option(
        help: ArgumentHelp("A file with that user's password.", valueName: "file"),
        completion: .file())
    var otherPasswordFile: String?
    @Option(help: "CA certificates for verifying its servers.", completion: .file())
    var otherCaFile: String?
    @Option(help: "The client certificate for it.", completion: .file())
    var otherCertFile: String?
    @Option(help: "The private key of that certificate.", completion: .file())
    var otherKeyFile: String?

    var tls: TLSFiles {
        TLSFiles(
            trustedAuthorities: otherCaFile, certificate: otherCertFile, key: otherKeyFile)
    }

    var credentials: KVClient.Credentials? {
        get throws { try ConnectionOptions.credentials(otherUser, passwordFile: otherPasswordFile) }
    }

    func client(_ endpoints: [String], timeout: TimeLimit?) throws -> KVClient {
        var configuration = KVClient.Configuration(
            endpoints: endpoints, credentials: try credentials, tls: tls)
        configuration.learnsMembers = false
        if let timeout { configuration.answerTimeout = timeout.duration }
        return try KVClient(configuration)
    }
}
