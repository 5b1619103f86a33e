import KVClient

/// The changes of one key that the cluster remembers, oldest first.
struct KeyHistory {
    struct Change: Sendable {
        /// The revision or index.
        var number: UInt64
        var action: String
        /// nil for a removal or a directory.
        var value: ByteString?
    }

    private(set) var changes: [Change] = []
    /// Earlier changes than this one may be missing; nil if none is.
    private(set) var firstKnown: UInt64?

    init(v2 key: String, _ client: KVClient) async throws {
        let (node, index) = try await client.treeOrNothing(key, isRecursive: false)
        let past = try await client.pastChanges(of: key, recursive: false, in: 1...max(1, index))
        firstKnown = past.first > 1 ? past.first : nil
        changes = past.changes.map { change in
            Change(
                number: change.storeIndex, action: change.action.rawValue,
                value: change.node.value.map { ByteString($0) })
        }
        // The history may no longer have the present value.
        guard changes.isEmpty, let node, let value = node.value else { return }
        changes = [Change(number: node.modifiedIndex, action: "set", value: ByteString(value))]
    }

    init(v3 key: ByteString, _ client: KVClient.V3) async throws {
        let present = try await client.get(.key(key))
        let last = present.keyValues.first?.modRevision
        let events = try await client.pastEvents(
            of: key, through: last ?? present.revision, exists: last != nil)
        for event in events {
            switch event {
            case .missed(let revision):
                firstKnown = UInt64(clamping: revision + 1)
                let oldest = try await client.get(.init(.key(key), revision: revision + 1))
                for kv in oldest.keyValues { add(kv.modRevision, kv.value) }
            case .changes(let more):
                for change in more where change.revision <= present.revision {
                    add(change.revision, change.current?.value)
                }
            }
        }
    }

    private mutating func add(_ revision: Int64, _ value: ByteString?) {
        guard revision > changes.last?.number ?? 0 else { return }
        let action = value == nil ? "delete" : "put"
        changes.append(Change(number: UInt64(revision), action: action, value: value))
    }
}

extension KVClient {
    /// Reads with a quorum. Returns the store's index also if the key is missing.
    func treeOrNothing(_ key: String, isRecursive: Bool) async throws -> (Node?, index: UInt64) {
        do throws(KVClientError) {
            let response =
                isRecursive ? try await tree(key, quorum: true) : try await get(key, quorum: true)
            return (response.node, response.storeIndex)
        } catch {
            guard case .etcd(let refusal) = error,
                refusal.code == .keyNotFound || refusal.code == .notADirectory
            else { throw error }
            return (nil, refusal.index)
        }
    }
}
