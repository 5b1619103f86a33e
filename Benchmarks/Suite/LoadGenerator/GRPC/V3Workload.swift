import NIOCore
import Platform
import V3Model

/// Chooses and encodes the requests of a load.
///
/// Kubernetes' mix has the calls of its API server. The shares are an estimate for a cluster whose
/// reads come mostly from that server's cache:
///
///     60 %   a transaction on the key's revision: creates a missing key, and otherwise
///            updates it nine times in ten and deletes it once
///     30 %   a get
///      9 %   `limit` 1 over all keys, which asks for the revision
///      1 %   a page of 500 keys
struct V3Workload {
    enum Operation: String, CaseIterable {
        case put, get, range, create, update, delete, list
    }

    struct Step {
        var operation: Operation
        var key: Int
    }

    static let prefix = Array("/bench/".utf8)
    static let prefixEnd = Array("/bench0".utf8)

    private let plan: V3Plan
    private let filler: [UInt8]
    private var random: SplitMix64
    private var nextToPreload: Int
    private var revisions: KnownRevisions { plan.revisions }

    init(_ plan: V3Plan, worker: Int) {
        self.plan = plan
        filler = plan.valueKind.filler(count: plan.valueSizeBytes, seed: plan.seed)
        random = SplitMix64(seed: plan.seed, worker: worker)
        nextToPreload = worker
    }

    mutating func next() -> Step {
        if plan.isPreload {
            defer { nextToPreload += plan.threadCount }
            return Step(operation: .put, key: nextToPreload)
        }
        let key = random.below(plan.keyCount)
        switch plan.kind {
        case .put, .watch: return Step(operation: .put, key: key)
        case .get: return Step(operation: .get, key: key)
        case .range: return Step(operation: .range, key: key)
        case .update: return Step(operation: .update, key: key)
        case .kubernetes: return Step(operation: nextOfKubernetes(key), key: key)
        }
    }

    private mutating func nextOfKubernetes(_ key: Int) -> Operation {
        switch random.below(100) {
        case ..<60: revisions[key] == 0 ? .create : random.chance(percent: 90) ? .update : .delete
        case ..<90: .get
        case ..<99: .range
        default: .list
        }
    }

    /// Adds the request of the call's step to it, and returns its method.
    func encode(_ call: LoadCall) -> LoadClient.Method {
        let key = Self.key(call.step.key)
        var range = RangeRequest(key: key, serializable: plan.isSerializable)
        switch call.step.operation {
        case .put:
            call.add(PutRequest(key: key, value: value(of: call)))
            return .put
        case .create, .update, .delete:
            call.add(transaction(of: call, key: key))
            return .txn
        case .get: break
        case .range: (range.key, range.rangeEnd, range.limit) = (Self.prefix, Self.prefixEnd, 1)
        case .list: (range.rangeEnd, range.limit) = (Self.prefixEnd, 500)
        }
        call.add(range)
        return .range
    }

    private func transaction(of call: LoadCall, key: [UInt8]) -> TxnRequest {
        let operation = call.step.operation
        let revision = revisions[call.step.key]
        return TxnRequest(
            compare: [Compare(target: .mod, key: key, operand: .modRevision(revision))],
            success: [
                operation == .delete
                    ? .deleteRange(DeleteRangeRequest(key: key))
                    : .put(PutRequest(key: key, value: value(of: call)))
            ], failure: operation == .create ? [] : [.range(RangeRequest(key: key))])
    }

    /// Takes the response of a call that ended with OK. Returns the number of puts that it made, or
    /// nil if a read of existing keys found none.
    func record(_ call: LoadCall) -> Int? {
        let (operation, key) = (call.step.operation, call.step.key)
        guard plan.comparesRevisions else {
            // A response without a key has only its header, and decoding would cost time.
            return operation == .put ? 1 : Self.hasKey(call.unread) ? 0 : nil
        }
        switch operation {
        case .get, .range, .list: return 0
        case .put:
            revisions[key] = (call.takeResponse() as PutResponse?)?.header.revision ?? -1
            return 1
        case .create, .update, .delete:
            guard let response: TxnResponse = call.takeResponse() else { return nil }
            revisions[key] = Self.revision(after: operation, response)
            return response.succeeded && operation != .delete ? 1 : 0
        }
    }

    /// Whether a field follows the header in a framed RangeResponse.
    private static func hasKey(_ response: ByteBuffer) -> Bool {
        let headerBytes = response.getInteger(at: response.readerIndex + 6, as: UInt8.self)
        return headerBytes.map { response.readableBytes > 7 + Int($0) } ?? false
    }

    private static func revision(after operation: Operation, _ response: TxnResponse) -> Int64 {
        if response.succeeded { return operation == .delete ? 0 : response.header.revision }
        guard case .range(let current)? = response.responses.first else { return -1 }
        return current.kvs.first?.modRevision ?? 0
    }

    static func key(_ number: Int) -> [UInt8] {
        [UInt8](unsafeUninitializedCapacity: prefix.count + 9) { bytes, count in
            count = bytes.initialize(fromContentsOf: prefix) + 9
            var rest = number
            for index in (prefix.count..<count).reversed() {
                bytes[index] = UInt8(ascii: "0") + UInt8(rest % 10)
                rest /= 10
            }
        }
    }

    /// With watches, a value begins with the time at which its put was scheduled.
    private func value(of call: LoadCall) -> [UInt8] {
        var value = filler
        value.withUnsafeMutableBytes { bytes in
            plan.valueKind.vary(bytes, key: call.step.key, seed: plan.seed)
            if plan.hasWatches { bytes.storeBytes(of: call.scheduledAt, as: Nanoseconds.self) }
        }
        return value
    }

    static func scheduledTime(of event: WatchEvent) -> Nanoseconds? {
        guard event.kind == .put, event.kv.value.count >= 8 else { return nil }
        return event.kv.value.withUnsafeBytes { $0.loadUnaligned(as: Nanoseconds.self) }
    }

    // MARK: - Watches

    var watchStreamCount: Int {
        guard plan.hasWatches, !plan.isPreload else { return 0 }
        guard plan.kind == .watch else { return plan.prefixWatchCount }
        return min(plan.watchStreamCount, plan.watchCount)
    }

    func watches(onStream stream: Int) -> [WatchCreateRequest] {
        guard plan.kind == .watch else {
            return [WatchCreateRequest(key: Self.prefix, rangeEnd: Self.prefixEnd, prevKv: true)]
        }
        return stride(from: stream, to: plan.watchCount, by: watchStreamCount).map {
            WatchCreateRequest(key: Self.key($0 % plan.keyCount))
        }
    }

    func watchesCount(ofKey key: Int) -> Int {
        guard plan.kind == .watch else { return watchStreamCount }
        return plan.watchCount / plan.keyCount + (key < plan.watchCount % plan.keyCount ? 1 : 0)
    }
}
