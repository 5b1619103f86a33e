import GRPCServer
import Monitoring
import Platform
import V3Model

/// Counts the calls on keys and the watches of one event loop, for `kvctl top`.
final class V3Traffic: CallObserver {
    private let meter: TrafficMeter
    /// The streams that have had a watcher, each with the client of its first one.
    private var streams: [ObjectIdentifier: (stream: WatchStream, client: TrafficClient)] = [:]

    init(_ board: TrafficBoard) { meter = TrafficMeter(board, api: 3) }

    private func client(_ call: any Call, _ caller: Caller) -> TrafficClient {
        let metadata = call.metadata
        return TrafficClient(
            user: caller.username, commonName: metadata.commonName, address: metadata.address)
    }

    /// - Parameter value: the size of a put's value, 0 for a deletion, and nil for a read.
    @inline(__always)
    func count(_ call: any Call, _ caller: Caller, key: [UInt8], value: Int?) {
        guard value != nil || meter.isWatched else { return }
        observe(call, count(client(call, caller), key, value, isCall: true))
    }

    /// A transaction counts with the writes that it makes if it succeeds, or else with its first
    /// key.
    func count(_ call: any Call, _ caller: Caller, _ request: TxnRequest) {
        var first: TrafficMeter.Trace?
        let client = client(call, caller)
        countWrites(request.success, client, &first)
        if first == nil { countWrites(request.failure, client, &first) }
        if let first { return observe(call, first) }
        guard meter.isWatched else { return }
        var key = request.compare.first?.key
        if case .range(let range)? = request.success.first { key = range.key }
        count(call, caller, key: key ?? [], value: nil)
    }

    private func countWrites(
        _ branch: [RequestOp], _ client: TrafficClient, _ first: inout TrafficMeter.Trace?
    ) {
        for operation in branch {
            var trace: TrafficMeter.Trace?
            switch operation {
            case .put(let put):
                trace = count(client, put.key, put.value.count, isCall: first == nil)
            case .deleteRange(let range): trace = count(client, range.key, 0, isCall: first == nil)
            case .txn(let nested): countWrites(nested.success, client, &first)
            case .range, .empty: break
            }
            first = first ?? trace
        }
    }

    private func count(_ client: TrafficClient, _ key: [UInt8], _ value: Int?, isCall: Bool)
        -> TrafficMeter.Trace
    {
        key.withUnsafeBytes { key in
            meter.count(client, key: key, bytes: value.map { $0 + key.count } ?? 0, isCall: isCall)
        }
    }

    private func observe(_ call: any Call, _ trace: TrafficMeter.Trace) {
        guard meter.isWatched else { return }
        call.observe(
            CallObservation(
                self, marks: (trace.client, trace.prefix), since: MachineClock.monotonicNanoseconds)
        )
    }

    func callEnded(marks: (UInt64, UInt64), nanoseconds: Int64) {
        if nanoseconds > TrafficMeter.slowNanoseconds { meter.countSlow((marks.0, marks.1)) }
    }

    // MARK: - Watches

    func add(_ stream: WatchStream, of call: any Call, _ caller: Caller) {
        streams[ObjectIdentifier(stream)] = (stream, client(call, caller))
    }

    func remove(_ stream: WatchStream) { streams[ObjectIdentifier(stream)] = nil }

    /// To be called about once a second.
    func drain() {
        if meter.isWatched {
            for (stream, client) in streams.values {
                for watcher in stream.watchers.values {
                    watcher.filter.span.start.withUnsafeBytes { meter.countWatch(client, key: $0) }
                }
            }
        }
        meter.drain()
    }
}
