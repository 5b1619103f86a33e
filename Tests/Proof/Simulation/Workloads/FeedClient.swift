import Cluster
import MemberEngine
import Models
import Platform
import StateMachine
import V2Store

/// A client of v2's `stream=true`, over HTTP. Clients of the same directory on one member share a
/// feed, in which each is a cursor. Each must get every event once and in order.
final class FeedClient: Workload {
    private static let indexField = Array("\"modifiedIndex\":".utf8)
    private static let clearedField = Array("\"errorCode\":401".utf8)

    private unowned let simulator: Simulator
    /// An index of `ReferenceState.watchedPaths`.
    private let directory: Int
    private let isSlow: Bool
    /// The first store index whose event it has not seen.
    private var next: UInt64 = 1
    private var connection: (host: Host, socket: SimulatedSocket)?
    /// The bytes after the last whole line.
    private var unread: [UInt8] = []

    init(_ simulator: Simulator, directory: Int, isSlow: Bool) {
        (self.simulator, self.directory, self.isSlow) = (simulator, directory, isSlow)
    }

    private var expected: UInt64? {
        simulator.checker.reference.firstEvent(in: directory, from: next)?.index
    }

    var backlog: String? { expected.map { "a stream of v2 lacks the event \($0)" } }

    func begin() { connect() }

    private func connect() {
        (connection, unread) = (nil, [])
        simulator.onSomePort(milliseconds: 50) { [self] host, port in
            let path = String(
                decoding: ReferenceState.watchedPaths[directory].dropFirst(3), as: UTF8.self)
            let socket = port.request(
                "GET", "/v2/keys/\(path)?wait=true&recursive=true&stream=true&waitIndex=\(next)")
            connection = (host, socket)
            readSoon(on: host)
        }
    }

    private func readSoon(on host: Host) {
        let delay = simulator.clientRandom.around((isSlow ? 600 : 100) * Simulation.millisecond)
        simulator.schedule(after: delay, on: host) { [self] () throws(Violation) in try read() }
    }

    private func read() throws(Violation) {
        guard let (host, socket) = connection, socket.isOpen, let port = host.process?.port else {
            return connect()
        }
        let isOver = simulator.faultsAreOver
        unread += port.perform { socket.read(staysOpen: !isSlow || isOver) }
        var goesOn =
            isOver
            ? simulator.checker.reference.membership[host.id] != nil
            : !simulator.clientRandom.chance(percent: 5)
        while let end = unread.firstIndex(of: UInt8(ascii: "\n")) {
            if try !receive(line: unread[..<end], from: host) { goesOn = false }
            unread.removeFirst(end + 1)
        }
        guard !goesOn else { return readSoon(on: host) }
        port.perform { socket.close() }
        connect()
    }

    /// Returns false if the line ends the stream. Each event and each error has a line.
    private func receive(line: ArraySlice<UInt8>, from host: Host) throws(Violation) -> Bool {
        guard line.first == UInt8(ascii: "{") else { return !line.elementsEqual("0\r".utf8) }
        guard let field = line.firstRange(of: Self.indexField) else {
            if line.firstRange(of: Self.clearedField) != nil { try skipLostEvents(on: host) }
            return false
        }
        let digits = line[field.upperBound...].prefix { 0x30...0x39 ~= $0 }
        guard let index = UInt64(String(decoding: digits, as: UTF8.self)), index == expected else {
            throw Violation(
                "watches without gap or repeat",
                "a stream at \(next) gets \(String(decoding: line, as: UTF8.self))")
        }
        simulator.coverage.count(isSlow ? .feedEventLate : .feedEvent)
        next = index + 1
        return true
    }

    /// The client reads the keys anew, and goes on from there.
    private func skipLostEvents(on host: Host) throws(Violation) {
        guard let state = host.engine?.state else { return }
        guard state.historyBounds.oldestIndex > next || state.historyNumber > 0 else {
            throw Violation("watches go on", "\(host.id) ends a stream, and has its event \(next)")
        }
        simulator.coverage.count(.feedCleared)
        next = max(next, state.storeIndex + 1)
    }

    /// Hangs up. The last client finds that the stores have no watcher left.
    func checkEnd() throws(Violation) {
        if let (host, socket) = connection.take() { host.process?.port?.perform { socket.close() } }
        guard !simulator.workloads.contains(where: { ($0 as? FeedClient)?.connection != nil }),
            let host = simulator.hosts.first(where: {
                $0.engine?.state.v2Store.watchersCount ?? 0 > 0
            })
        else { return }
        throw Violation("nothing outlives its client", "\(host.id) keeps a watcher of v2")
    }
}
