import KVClient

/// Copies the keys of one directory or prefix, and follows their changes.
///
///     source ─┐
///             ├─ merged by key ──▶ differences ──▶ target      the copy, at a position
///     target ─┘
///     source after that position ──▶ changes ────▶ target
///
/// When changes were missed, a new pass copies again. The engine decides which keys may be removed,
/// and a `MirrorPass` reads and writes them.
struct MirrorEngine: Sendable {
    /// The keys, as messages name them.
    let name: String
    /// Whether to remove keys that exist only on the target.
    let prunes: Bool
    let begin: @Sendable (MirrorPurpose, LateWrites) async throws -> any MirrorPass

    /// - Parameter follows: whether to keep mirroring changes after the copy.
    func run(follows: Bool) async throws {
        let (mirrored, late) = (MirroredKeys(), LateWrites())
        var hasCopied = false
        while !Task.isCancelled {
            do {
                let pass = try await begin(follows ? .following : .copy, late)
                try await withThrowingTaskGroup(of: Void.self) { group in
                    group.addTask { try await pass.keepAlive() }
                    defer { group.cancelAll() }
                    let position = try await copy(pass, mirrored)
                    guard follows else {
                        while !late.isEmpty { try await late.correctDue(in: pass) }
                        return
                    }
                    hasCopied = true
                    Console.note("\(name): following the changes after \(position)")
                    group.addTask { try await pass.follow(recordingIn: mirrored) }
                    group.addTask { while true { try await late.correctDue(in: pass) } }
                    try await group.next()
                }
                guard follows, !Task.isCancelled else { return }
                Console.note("\(name): \(pass.reasonToCopyAgain); copying again")
            } catch  where Self.isPassing(error, hasCopied: hasCopied) {
                Console.note("kvctl: \(error); copying again")
                try await Task.sleep(for: .seconds(1))
            }
        }
    }

    /// Calls `body` with each key that differs, in order.
    func differences(_ body: (MirrorDifference, ByteString) -> Void) async throws {
        func compare(_ pass: some MirrorPass) async throws {
            try await pass.merge { key, wanted, there in
                if let wanted, let there, pass.areAlike(wanted, there) { return }
                body(there == nil ? .onlyAtSource : wanted == nil ? .onlyAtTarget : .unequal, key)
            }
        }
        try await compare(begin(.comparison, LateWrites()))
    }

    /// Returns the source's position that was copied.
    private func copy(_ pass: some MirrorPass, _ mirrored: MirroredKeys) async throws -> String {
        var (count, written, extra) = (0, 0, 0)
        var removed: [ByteString] = []
        try await pass.merge { key, wanted, there in
            if let wanted {
                count += 1
                if let there, pass.obstructs(there, wanted), prunes || mirrored.contains(key) {
                    try await pass.remove(key, there)
                }
                mirrored.record(key, exists: true)
                if try await pass.put(key, wanted, over: there) { written += 1 }
            } else if let there, prunes || mirrored.contains(key) {
                try await pass.remove(key, there)
                removed.append(key)
            } else {
                extra += 1
            }
        }
        let position = try await pass.finishCopy()
        // A copy that fails leaves the removals to the next one.
        for key in removed { mirrored.record(key, exists: false) }
        Console.note(
            "\(name): \(pass.summary(count: count, written: written, removed: removed.count))")
        if extra > 0 {
            Console.note(
                "\(name): the target has \(extra) more that the source does not have. "
                    + "--prune removes them.")
        }
        return position
    }

    /// A store that has never answered is likely to be the wrong one.
    private static func isPassing(_ error: any Error, hasCopied: Bool) -> Bool {
        let v3 = error as? V3ClientError
        guard v3?.status != .compacted else { return true }
        let failure =
            v3.map { MirrorError($0, hasWritten: true) }
            ?? (error as? KVClientError).map(MirrorError.init) ?? error as? MirrorError
        guard case .unavailable? = failure else { return false }
        return hasCopied
    }
}

enum MirrorDifference: String {
    case onlyAtSource = "-"
    case onlyAtTarget = "+"
    case unequal = "~"
}
