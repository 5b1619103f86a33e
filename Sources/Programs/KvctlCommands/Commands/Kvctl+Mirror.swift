internal import ArgumentParser
internal import CommandSupport
internal import KVClient

extension Kvctl {
    struct Mirror: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Copy a live store to another one, and follow it.",
            discussion: """
                --from copies an etcd 2, or an etcd 3 with --enable-v2, to the cluster of \
                --endpoints. When it says that it follows the changes, clients can switch. --to \
                copies the cluster of --endpoints to an etcd 3, for programs that read there. Keys \
                that expire keep doing so; in etcd 3 they get a lease.

                Keys whose names begin with _ are not in listings: name their directories with \
                --hidden.
                """)
        @OptionGroup var connection: ConnectionOptions
        @Option(help: ArgumentHelp("Client URLs of the store to copy.", valueName: "urls"))
        var from: String?
        @Option(help: ArgumentHelp("Client URLs of the etcd 3 to write to.", valueName: "urls"))
        var to: String?
        @OptionGroup(title: "The other store") var other: OtherStoreOptions
        @Option(help: "Only this directory.")
        var directory = "/"
        @Option(
            help: ArgumentHelp(
                "A directory with a hidden name, to copy too (repeatable).", valueName: "directory")
        )
        var hidden: [String] = []
        @Flag(help: "Remove what only the target has.")
        var prune = false
        @Flag(help: "Copy once, and end.")
        var once = false
        @Flag(help: "Copy nothing: say what differs.")
        var check = false

        func validate() throws {
            guard (from == nil) != (to == nil) else {
                throw ValidationError("Give --from or --to.")
            }
            // An unset variable in a script must not select, and prune, the whole store.
            guard !([directory] + hidden).contains("") else {
                throw ValidationError("A directory's name is empty. The whole store is /.")
            }
        }

        func run() async throws {
            let own = try await MirrorEnds.client(like: connection.client())
            let (source, target): (KVClient, any MirrorTarget)
            if let from {
                source = try await MirrorEnds.client(
                    like: other.client(ConnectionOptions.urls(from)))
                do {
                    try await MirrorEnds.checkDistinct(
                        source: source, target: own, below: directory)
                } catch let error as KVClientError {
                    // A comparison needs no right to write.
                    guard check, error.code == .unauthorized else { throw error }
                }
                target = KeysTarget(own)
            } else {
                Console.note(
                    "One-way: keys are copied to etcd 3 and nothing comes back. Not for "
                        + "locks, nor for anything that both sides write.")
                source = own
                target = Etcd3Target(
                    try await Etcd3API(
                        ConnectionOptions.urls(to ?? ""), other.tls, other.credentials))
            }
            let runs = MirrorScope.distinct([directory] + hidden).map {
                MirrorRun(source: source, target: target, scope: $0, prunes: prune)
            }
            if check { return try await compare(runs) }
            try await withThrowingTaskGroup(of: Void.self) { group in
                for run in runs { group.addTask { try await run.run(follows: !once) } }
                try await group.waitForAll()
            }
        }

        private func compare(_ runs: [MirrorRun]) async throws {
            var count = 0
            for run in runs {
                for line in try await run.differences() {
                    Console.print(lines: [Array(line.utf8)])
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
    @Option(help: "Certificates that its servers are trusted by.", completion: .file())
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

    func client(_ endpoints: [String]) throws -> KVClient {
        var configuration = KVClient.Configuration(
            endpoints: endpoints, credentials: try credentials, tls: tls)
        configuration.learnsMembers = false
        return try KVClient(configuration)
    }
}
