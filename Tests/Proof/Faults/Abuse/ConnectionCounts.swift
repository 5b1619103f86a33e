/// Counts of what happened to abusive connections.
package struct ConnectionCounts: Sendable {
    package var begun = 0
    /// Connections that were never established.
    package var refused = 0
    /// Answers by the first status on each connection.
    package var statuses: [Int: Int] = [:]
    /// Connections that kvd closed.
    package var cut = 0
    /// Connections that the script closed.
    package var left = 0
    package var bytesSent = 0
    package var bytesReceived = 0
    /// Whether all connections were started and have sent their data or were closed.
    package var isComplete = false

    package var open: Int { begun - refused - cut - left }

    package static func + (a: ConnectionCounts, b: ConnectionCounts) -> ConnectionCounts {
        var sum = a
        sum.begun += b.begun
        sum.refused += b.refused
        sum.statuses.merge(b.statuses, uniquingKeysWith: +)
        sum.cut += b.cut
        sum.left += b.left
        sum.bytesSent += b.bytesSent
        sum.bytesReceived += b.bytesReceived
        sum.isComplete = a.isComplete && b.isComplete
        return sum
    }

    /// The counts as text, such as `500: 408 ×500, 500 cut`.
    package var text: String {
        var parts = statuses.sorted { $0.key < $1.key }.map { "\($0.key) ×\($0.value)" }
        if refused > 0 { parts.append("\(refused) refused") }
        if cut > 0 { parts.append("\(cut) cut") }
        if left > 0 { parts.append("\(left) left") }
        if open > 0 { parts.append("\(open) borne") }
        return "\(begun): " + parts.joined(separator: ", ")
    }
}
