import Platform

/// A caller, by the most telling name that it has.
package struct TrafficClient: Sendable {
    enum Kind: UInt8 { case address, certificate, user }

    let kind: Kind
    let name: String

    package init(user: String?, commonName: String?, address: String) {
        if let user, !user.isEmpty {
            (kind, name) = (.user, user)
        } else if let commonName, !commonName.isEmpty {
            (kind, name) = (.certificate, commonName)
        } else {
            (kind, name) = (.address, address)
        }
    }
}

/// Counts the calls of one API on one event loop, by client, prefix and key. A call takes no lock
/// and no memory. Once a second the counts go to the `TrafficBoard`.
///
/// The APIs count writes always, and reads, watches and slow calls only while `isWatched`.
package final class TrafficMeter {
    /// Names the client and the prefix of a call that was counted.
    package typealias Trace = (client: UInt64, prefix: UInt64)

    /// A call that takes longer is slow.
    package static let slowNanoseconds: Int64 = 100_000_000

    package private(set) var isWatched = false
    private let board: TrafficBoard
    private let api: Int
    private let clients = TrafficTable(count: 256)
    private let prefixes = TrafficTable(count: 256)
    private let keys = TrafficTable(count: 256)
    private var drainedAt = MachineClock.monotonicNanoseconds

    package init(_ board: TrafficBoard, api: Int) { (self.board, self.api) = (board, api) }

    /// - Parameters:
    ///   - bytes: the size of the key and the value of a write, and 0 for a read.
    ///   - isCall: false for the further keys of a transaction.
    @discardableResult
    package func count(
        _ client: TrafficClient, key: UnsafeRawBufferPointer, bytes: Int, isCall: Bool = true
    ) -> Trace {
        let (who, place) = (slot(of: client), prefixes.slot(for: Self.prefix(of: key)))
        let (own, calls) = (keys.slot(for: key), isCall ? UInt32(1) : 0)
        who.pointee.calls &+= calls
        place.pointee.calls &+= calls
        own.pointee.calls &+= 1
        if bytes > 0 {
            who.pointee.bytes &+= bytes
            Self.write(bytes, by: who.pointee.hash, to: place)
            Self.write(bytes, by: who.pointee.hash, to: own)
        }
        return (who.pointee.hash, place.pointee.hash)
    }

    private static func write(
        _ bytes: Int, by client: UInt64, to slot: UnsafeMutablePointer<TrafficTable.Slot>
    ) {
        slot.pointee.bytes &+= bytes
        slot.pointee.writerLead &+= slot.pointee.writer == client ? bytes : -bytes
        guard slot.pointee.writerLead < 0 else { return }
        (slot.pointee.writer, slot.pointee.writerLead) = (client, -slot.pointee.writerLead)
    }

    package func countSlow(_ trace: Trace) {
        guard trace.client != 0 else { return }
        clients.slot(of: trace.client)?.pointee.slowCalls &+= 1
        prefixes.slot(of: trace.prefix)?.pointee.slowCalls &+= 1
    }

    /// To be called for each open watch before `drain`.
    package func countWatch(_ client: TrafficClient, key: UnsafeRawBufferPointer) {
        slot(of: client).pointee.watches &+= 1
        prefixes.slot(for: Self.prefix(of: key)).pointee.watches &+= 1
    }

    private func slot(of client: TrafficClient) -> UnsafeMutablePointer<TrafficTable.Slot> {
        var name = client.name
        return name.withUTF8 {
            clients.slot(for: UnsafeRawBufferPointer($0), tag: client.kind.rawValue)
        }
    }

    /// A prefix has up to two names, such as `/registry/pods/`.
    static func prefix(of key: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        var (end, names, offset) = (0, 0, 0)
        let limit = min(key.count, TrafficTable.nameBytesMax)
        while offset < limit, names < 2 {
            offset += 1
            guard key[offset - 1] == UInt8(ascii: "/") else { continue }
            (end, names) = (offset, offset > 1 ? names + 1 : 0)
        }
        return UnsafeRawBufferPointer(start: key.baseAddress, count: end)
    }

    /// Hands the counts to the board. To be called about once a second.
    package func drain() {
        let now = MachineClock.monotonicNanoseconds
        var batch = TrafficBatch(
            meter: ObjectIdentifier(self), nanoseconds: now - drainedAt, isWhole: isWatched)
        for (section, table) in [
            (TrafficSection.prefixes, prefixes), (.keys, keys), (.clients, clients),
        ] {
            table.drain { slot in
                let counts = slot.pointee
                var row = TrafficRow(
                    api: section == .clients ? 0 : api,
                    name: section == .clients ? clientName(slot) : table.name(of: slot))
                (row.calls, row.writtenBytes) = (Int(counts.calls), counts.bytes)
                (row.watches, row.slowCalls) = (Int(counts.watches), Int(counts.slowCalls))
                if counts.writer != 0 {
                    row.writer = clients.slot(of: counts.writer).map(clientName)
                }
                batch.rows.append((section, row))
            }
        }
        if isWatched || !batch.rows.isEmpty { board.add(batch) }
        (drainedAt, isWatched) = (now, board.isWatched(now: now))
    }

    private func clientName(_ slot: UnsafeMutablePointer<TrafficTable.Slot>) -> String {
        switch TrafficClient.Kind(rawValue: slot.pointee.tag) {
        case .user: "user:\(clients.name(of: slot))"
        case .certificate: "cert:\(clients.name(of: slot))"
        case .address, nil: clients.name(of: slot)
        }
    }
}
