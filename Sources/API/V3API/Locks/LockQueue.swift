internal import GRPCServer
internal import V3Model
internal import V3Store

/// The keys of the contenders for one lock or election, in the order of their creation.
struct LockQueue: Sendable {
    private let prefix: [UInt8]

    init(name: [UInt8]) { prefix = name + [UInt8(ascii: "/")] }

    var range: KeyRange { KeyRange(prefix: prefix) }

    func key(of lease: Int64) -> [UInt8] { prefix + String(lease, radix: 16).utf8 }

    /// Finds the key that holds the lock.
    func findFirst(
        in view: RevisionView, for call: any Call, on v3: V3Loop,
        then: @escaping (KeyValue?) -> Void
    ) {
        find(query(.ascend), in: view, for: call, on: v3, then: then)
    }

    /// Finds the last key that was created before `revision`, which is above 1.
    func findLast(
        before revision: Int64, in view: RevisionView, for call: any Call, on v3: V3Loop,
        then: @escaping (KeyValue?) -> Void
    ) {
        var request = query(.descend)
        request.maxCreateRevision = revision - 1
        find(request, in: view, for: call, on: v3, then: then)
    }

    private func query(_ order: RangeRequest.SortOrder) -> RangeRequest {
        RangeRequest(
            key: range.key, rangeEnd: range.end, limit: 1, sortOrder: order, sortTarget: .create)
    }

    private func find(
        _ request: RangeRequest, in view: RevisionView, for call: any Call, on v3: V3Loop,
        then: @escaping (KeyValue?) -> Void
    ) {
        v3.walk(
            keysCount: view.cost(of: request), for: call,
            { () throws(V3Error) in try view.range(request).kvs.first }, then: then)
    }
}
