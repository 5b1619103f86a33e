import DataDirTools
import KVClient

/// `undo` in the v3 API, whose history has every earlier state up to a compaction.
struct V3UndoTarget: UndoTarget {
    typealias V3 = KVClient.V3

    let client: V3
    let directory: ByteString
    /// The beginning of the keys that it covers beside `directory` itself.
    let prefix: ByteString

    /// A transaction stays below the default limits of a server.
    private static let batchMax = (count: 60, bytes: 512 << 10)

    func covers(_ key: [UInt8]) -> Bool {
        key == directory.bytes || key.starts(with: prefix.bytes)
    }

    func present(knowing _: PastKeys?) async throws -> PastKeys { try await read(at: nil) }

    func past(at number: UInt64, present: PastKeys) async throws -> PastKeys {
        do { return try await read(at: Int64(clamping: number)) } catch {
            guard (error as? V3ClientError)?.status == .compacted else { throw error }
            throw CommandError(
                "a compaction has dropped revision \(number). Add --from with a member's data dir, "
                    + "the archive or a backup.")
        }
    }

    private func read(at revision: Int64?) async throws -> PastKeys {
        let below = V3.Keys.prefix(prefix)
        var get = V3.Get(below, limit: 500, revision: revision)
        var keys: [[UInt8]: KeyVersion] = [:]
        func add(_ page: V3.GetResult) {
            for kv in page.keyValues {
                keys[kv.key.bytes] = KeyVersion(
                    value: kv.value.bytes, modified: UInt64(clamping: kv.modRevision),
                    lease: kv.lease?.rawValue ?? 0)
            }
        }
        while true {
            let page = try await client.get(get)
            get.revision = get.revision ?? page.revision
            add(page)
            guard page.hasMore, let last = page.keyValues.last else { break }
            let end = below.rangeEnd.bytes == [0] ? nil : below.rangeEnd
            get.keys = .from(ByteString(last.key.bytes + [0]), before: end)
        }
        if directory != prefix {
            // A user may have rights only below the directory.
            do throws(V3ClientError) {
                add(try await client.get(V3.Get(.key(directory), revision: get.revision)))
            } catch {
                guard error.status == .permissionDenied else { throw error }
            }
        }
        return PastKeys(keys: keys, number: UInt64(clamping: get.revision ?? 0))
    }

    func ended(among keys: PastKeys) async throws -> Set<[UInt8]> {
        var gone: Set<Int64> = []
        for id in Set(keys.keys.values.map(\.lease)) where id != 0 {
            if try await client.lease(V3.LeaseID(rawValue: id)) == nil { gone.insert(id) }
        }
        return Set(keys.keys.filter { gone.contains($0.value.lease) }.keys)
    }

    func write(_ writes: [UndoPlan.Step], ttl: Int64?) async throws -> [UndoPlan.Miss] {
        var lease: V3.LeaseID?
        if let ttl, writes.contains(where: { $0.action == .revive }) {
            lease = try await client.grantLease(ttl: .seconds(ttl)).id
        }
        var (rest, missed) = (writes[...], [UndoPlan.Miss]())
        while !rest.isEmpty {
            var bytes = 0
            let fitting = rest.prefix(Self.batchMax.count).prefix { step in
                bytes += 2 * step.key.count + (step.old?.value?.count ?? 0)
                return bytes <= Self.batchMax.bytes
            }
            let batch = rest.prefix(max(1, fitting.count))
            missed += try await write(batch, newLease: lease)
            rest = rest.dropFirst(batch.count)
        }
        return missed
    }

    /// One write can make the server refuse a whole batch, which is then tried in halves.
    private func write(
        _ batch: ArraySlice<UndoPlan.Step>, newLease: V3.LeaseID?
    ) async throws -> [UndoPlan.Miss] {
        let writes = batch.map { GuardedWrite($0, newLease: newLease) }
        do throws(V3ClientError) {
            let done = try await GuardedWrite.make(writes, client)
            return zip(batch, done).filter { !$1 }.map { step, _ in UndoPlan.Miss(key: step.key) }
        } catch {
            guard let status = error.status, status != .noSpace else { throw error }
            guard batch.count > 1 else {
                return batch.map { UndoPlan.Miss(key: $0.key, refusal: status.message) }
            }
            let first = try await write(batch.prefix(batch.count / 2), newLease: newLease)
            return try await first + write(batch.dropFirst(batch.count / 2), newLease: newLease)
        }
    }
}
