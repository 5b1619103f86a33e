package import Metrics
internal import NIOCore
package import RaftModel

/// Latencies and failures of the messages to one peer, by way and kind.
package struct SentMessages: Equatable, Sendable {
    /// Raw values are those of etcd's metrics.
    package enum Way: String, Sendable {
        case appendStream = "msgappv2"
        case messageStream = "message"
        case post = "pipeline"
    }

    package struct Series: Equatable, Sendable {
        package let way: Way
        package let kind: Message.Kind
        /// Has etcd's buckets.
        package fileprivate(set) var latencies = DurationHistogram(
            firstNanoseconds: 500_000, boundsCount: 13)
        package fileprivate(set) var failureCount: UInt64 = 0
    }

    /// Few: a leader sends two kinds, a follower two others.
    package private(set) var series: [Series] = []

    mutating func left(_ kinds: MessageKinds, by way: Way, after latency: TimeAmount) {
        for (kind, count) in kinds.counts {
            series[index(of: kind, way)].latencies.record(
                nanoseconds: latency.nanoseconds, count: UInt64(count))
        }
    }

    mutating func failed(_ kinds: MessageKinds, by way: Way) {
        for (kind, count) in kinds.counts {
            series[index(of: kind, way)].failureCount += UInt64(count)
        }
    }

    private mutating func index(of kind: Message.Kind, _ way: Way) -> Int {
        if let known = series.firstIndex(where: { $0.kind == kind && $0.way == way }) {
            return known
        }
        series.append(Series(way: way, kind: kind))
        return series.count - 1
    }
}

/// Counts messages by kind. Does not allocate, as every message on a stream is counted.
struct MessageKinds {
    private var numbers = SIMD32<UInt16>.zero

    init() {}

    init(_ kind: Message.Kind) { add(kind) }

    mutating func add(_ kind: Message.Kind) { numbers[Int(kind.rawValue)] &+= 1 }

    var counts: some Sequence<(Message.Kind, UInt16)> {
        Message.Kind.allCases.lazy.map { ($0, numbers[Int($0.rawValue)]) }.filter { $0.1 > 0 }
    }
}

extension StreamKind {
    var way: SentMessages.Way { self == .append ? .appendStream : .messageStream }
}
