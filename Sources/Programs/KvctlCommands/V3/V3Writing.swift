internal import KVClient

/// `set`, `mk`, `update` and `rm` with `--api 3`.
struct V3Writing {
    enum Requirement { case none, isAbsent, exists }

    private let space: V3KeySpace
    private let output: OutputFormat
    private let key: ByteString

    private struct Report: Encodable {
        var action: String
        var revision: Int64
        var deleted: Int?
    }

    init(_ command: some KeyCommand) throws {
        guard !command.key.isEmpty else { throw CommandError.usage("the key is empty") }
        (space, output, key) = (
            try command.connection.v3(), command.connection.output, ByteString(command.key)
        )
    }

    func put(
        _ new: WriteArguments, _ requirement: Requirement = .none,
        if comparison: KVClient.Comparison? = nil
    ) async throws {
        let value = ByteString(new.bytes())
        var conditions = conditions(comparison)
        if requirement != .none {
            conditions.append(requirement == .exists ? .exists(key) : .isMissing(.key(key)))
        }
        var lease: KVClient.V3.LeaseID?
        if let ttl = new.ttl.duration { lease = try await space.client.grantLease(ttl: ttl).id }
        let result = try await space.client.transaction(
            if: conditions, then: [.put(key, value, lease: lease)])
        guard result.succeeded else {
            if let lease { try? await space.client.revokeLease(lease) }
            throw requirement == .isAbsent
                ? CommandError("Key already exists (\(key))") : try await failure()
        }
        if output == .json { try JSONOutput.show(Report(action: "put", revision: result.revision)) }
    }

    func remove(isRecursive: Bool, if comparison: KVClient.Comparison?) async throws {
        guard !isRecursive || key != "/" else {
            throw CommandError("/ cannot be removed, as in v2. Name the directories in it.")
        }
        func delete(_ ranges: KVClient.V3.Keys...) async throws(V3ClientError)
            -> KVClient.V3.TransactionResult
        {
            try await space.client.transaction(
                if: conditions(comparison), then: ranges.map { .delete($0) })
        }
        let below = KVClient.V3.Keys.prefix(key.asDirectory)
        var result: KVClient.V3.TransactionResult
        do throws(V3ClientError) {
            result = isRecursive ? try await delete(below, .key(key)) : try await delete(.key(key))
        } catch {
            // A user may have rights only below the directory.
            guard isRecursive, error.status == .permissionDenied else { throw error }
            result = try await delete(below)
        }
        guard result.succeeded else { throw try await failure() }
        var count = 0
        for case .delete(let deletion) in result.results { count += deletion.count }
        guard count > 0 else {
            guard await space.hasAny(key) else { throw KeyNotFound(key: key) }
            throw CommandError("\(key) is not a key, but has keys below it. -r removes them.")
        }
        if output == .json {
            try JSONOutput.show(Report(action: "delete", revision: result.revision, deleted: count))
        }
    }

    private func conditions(_ comparison: KVClient.Comparison?) -> [KVClient.V3.Condition] {
        switch comparison {
        case nil: []
        case .value(let value): [.value(of: .key(key), .equal, ByteString(value))]
        case .modifiedIndex(let index):
            [.modRevision(of: .key(key), .equal, Int64(clamping: index))]
        }
    }

    /// Returns the reason why a condition did not hold.
    private func failure() async throws -> any Error {
        guard let kv = try await space.get(key) else { return KeyNotFound(key: key) }
        return CommandError(
            "Compare failed (\(key) was last written at revision \(kv.modRevision))")
    }
}
