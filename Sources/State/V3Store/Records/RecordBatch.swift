package import V3Model

/// Consecutive records on their way into a `RevisionBuilder`.
///
///     append        the builder's thread allocates, so that the store is on one heap
///     run           any thread decodes, copies and hashes
///     builder.add   the builder's thread links them into tree and history
package struct RecordBatch {
    /// A record with all that can be computed without the store.
    struct Entry {
        var record: Record
        var summary = RecordSummary()
        /// The bytes that `run` decodes into `memory`; nil if the record is complete.
        fileprivate var encoded: UnsafeRawBufferPointer?
        fileprivate var memory: [UInt8] = []
    }

    private(set) var entries: [Entry] = []
    /// Why the record after `entries` is unreadable.
    package private(set) var failure: MessageError?

    package init() {}

    package mutating func append(_ record: Record) { entries.append(Entry(record: record)) }

    /// - Parameter encoded: the `KeyValue`. It must stay valid until `run` has ended.
    package mutating func append(
        main: Int64, sub: Int64, encoded: UnsafeRawBufferPointer, isDeletion: Bool
    ) {
        let record = Record(main: main, sub: sub, kv: KeyValue(), isDeletion: isDeletion)
        let memory = [UInt8](unsafeUninitializedCapacity: encoded.count) { $1 = encoded.count }
        entries.append(Entry(record: record, encoded: encoded, memory: memory))
    }

    package mutating func run() {
        for index in entries.indices {
            do { try Self.complete(&entries[index]) } catch {
                failure = error
                return entries.removeSubrange(index...)
            }
        }
    }

    private static func complete(_ entry: inout Entry) throws(MessageError) {
        if let encoded = entry.encoded {
            entry.record.kv = try KeyValue(encoded, into: exchange(&entry.memory, with: []))
        }
        entry.summary = RecordSummary(entry.record)
    }
}

/// What a `RevisionBuilder` needs of a record beside its key.
struct RecordSummary {
    var modRevision: Int64 = 0
    var lease: Int64 = 0
    var sum = ContentSum()

    init() {}

    init(_ record: Record) {
        (modRevision, lease) = record.kv.withFields { ($0.modRevision, $0.lease) }
        // The builder refuses a record whose `sub` does not fit.
        sum = .of(record.kv, sub: UInt32(truncatingIfNeeded: record.sub))
    }
}
