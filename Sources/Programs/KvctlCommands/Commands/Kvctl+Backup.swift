import ArgumentParser
import DataDirTools
import KVClient
import Storage
import StorageIO

extension Kvctl {
    struct Backup: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Back up the whole store of a running kvd to a file.",
            discussion: """
                kvctl restore creates a new cluster from it, and kvd-dump verify checks it. For \
                the data dir of a stopped member, or of an etcd 2, see kvd-dump backup and etcdctl \
                backup.
                """)
        @OptionGroup var connection: ConnectionOptions
        @Argument(
            help: "The backup file. An existing file is replaced once the new one is verified.")
        var file: String

        func run() async throws {
            let storage = PosixStorage()
            guard try storage.isReplaceable(file) else {
                throw CommandError.usage("\(file) is not a regular file. Specify a file name.")
            }
            let client = try connection.forAdministration.client()
            let stream = try await Self.download(from: client)
            let pending = try PendingFile(file, suffix: ".part", storage: storage)
            defer { pending.discard() }
            var count = 0
            do {
                while let chunk = try await stream.next(within: client.configuration.answerTimeout)
                {
                    try pending.file.write(chunk, at: count)
                    count += chunk.count
                }
                try pending.sync()
                try Self.verify(pending.file.path, storage)
            } catch {
                throw CommandError("\(file) was not replaced, after \(count) bytes: \(error)")
            }
            try pending.publish()
            Console.note("\(file): \(count) bytes")
        }

        /// Prefers members that reach a quorum. One that is cut off has old keys.
        private static func download(from client: KVClient) async throws -> HTTPStream {
            let path = "/v2/admin/backup"
            // A single endpoint gets one request, which is all that a gateway may expect.
            let candidates = client.endpoints.count > 1 ? client.endpoints : []
            for endpoint in candidates where await hasQuorum(endpoint, client) {
                do throws(KVClientError) {
                    return try await client.download(path, from: endpoint)
                } catch { guard case .unreachable = error else { throw error } }
            }
            let stream = try await client.download(path)
            if !candidates.isEmpty || stream.headers["X-Kvd-No-Leader"] != nil {
                Console.note(
                    "kvctl: no member with a quorum gave the backup, so it may lack recent writes")
            }
            return stream
        }

        private static func hasQuorum(_ endpoint: String, _ client: KVClient) async -> Bool {
            if let known = await MemberReport.hasQuorum(endpoint, client) { return known }
            // The v2 keys are off, or closed to guests.
            return (try? await client.status(of: endpoint).knowsLeader) != false
        }

        /// A gateway can end a response properly although the member has not.
        private static func verify(_ path: String, _ storage: PosixStorage) throws {
            do throws(SnapshotError) {
                do throws(SnapshotError) {
                    try SnapshotReader(path, storage: storage).verify()
                } catch {
                    guard case .damaged(.version) = error.code else { throw error }
                    try SnapshotReader.verifyChecksum(of: path, storage: storage)
                }
            } catch {
                guard case .damaged(let damage) = error.code else { throw error }
                throw CommandError("the response is not a whole backup: \(damage)")
            }
        }
    }

    struct Restore: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Create a data dir for a member of a new cluster from a backup.",
            discussion: """
                Run it for each member, with the same --initial-cluster and its own --name, and \
                then start kvd with that --name and --data-dir. v2 keys keep their expiration \
                times.
                """)
        @Argument(help: "The backup, or the directory of --wal-archive.", completion: .file())
        var file: String
        @Option(help: "The new data dir; it must not exist yet.", completion: .directory)
        var dataDir: String
        @Option(help: "This member's name in --initial-cluster.")
        var name = "default"
        @Option(help: "All members of the new cluster: NAME=PEERURL,NAME=PEERURL,….")
        var initialCluster = "default=http://localhost:2380"
        @Option(help: "A token that makes the new cluster's IDs unique.")
        var initialClusterToken = "etcd-cluster"

        func run() async throws {
            var restoration = Restoration()
            (restoration.source, restoration.target) = (file, dataDir)
            (restoration.name, restoration.initialCluster) = (name, initialCluster)
            (restoration.token, restoration.now) = (initialClusterToken, Console.unixNanoseconds)
            let output = Output { bytes in
                Console.write(bytes)
                return .written
            }
            do throws(DumpError) {
                _ = try restoration.run(PosixStorage(), output, Progress(nil))
            } catch {
                // kvd-dump has another name for the same option.
                let text = "\(error)".replacing("--to ", with: "--data-dir ")
                throw error.isUsage ? CommandError.usage(text) : CommandError(text)
            }
            output.flush()
        }
    }
}
