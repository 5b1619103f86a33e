import ArgumentParser
import KVClient

/// A command that calls a cluster.
protocol ClusterCommand: AsyncParsableCommand {
    var connection: ConnectionOptions { get set }
    /// The data for which an API is chosen before the command runs; nil if it needs no choice.
    var subject: KeySpaceChoice.Subject? { get }
}

extension ClusterCommand {
    var subject: KeySpaceChoice.Subject? { nil }

    /// Chooses the API, runs the command, and adds what the cluster knows about a failure.
    mutating func runOnCluster() async throws {
        let key = (self as? any KeyCommand)?.key
        do {
            if let subject { try await connection.chooseAPI(for: subject) }
            try await run()
        } catch {
            var isMissing = error is KeyNotFound || (error as? KVClientError)?.code == .keyNotFound
            if case KVClientError.notEtcd = error { isMissing = true }
            if isMissing, let key {
                Console.note("kvctl: \(error)")
                await connection.hintAtOtherAPI(key)
            } else if MissingLeader.mayCause(error) {
                Console.note("kvctl: \(error)")
                await MissingLeader.note(like: connection.anonymous)
            } else {
                throw error
            }
            throw Exit(1)
        }
        if self is any DirectoryCommand, let key { await connection.hintAtOtherAPI(key) }
    }
}

/// A command about users, roles or auth.
protocol UserCommand: ClusterCommand {}

extension UserCommand {
    var subject: KeySpaceChoice.Subject? { .users }
}

extension ConnectionOptions {
    static func option(_ api: APIVersion) -> String { "--api \(api.rawValue)" }

    /// Sets `api` by the data in the cluster, unless the user has given one.
    ///
    /// - Parameter cluster: the cluster to ask; nil for that of these options.
    mutating func chooseAPI(
        for subject: KeySpaceChoice.Subject, in cluster: KVClient.Configuration? = nil,
        isQuiet: Bool = false
    ) async throws {
        guard !isAPIGiven else { return }
        do throws(KVClientError) {
            let choice = try await KeySpaceChoice.make(for: subject, like: cluster ?? anonymous)
            if !isQuiet { choice.note(as: "kvctl", option: Self.option) }
            api = choice.api
        } catch {
            guard case .configuration(let text) = error else { throw error }
            throw CommandError.usage(text)
        }
    }
}
