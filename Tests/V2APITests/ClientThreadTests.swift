import ClientPort
import Dispatch
import Foundation
import MemberEngine
import Models
import NIOPosix
import ProcessSupport
import StateMachine
import Synchronization
import TestSupport
import Testing
import V2Store

@testable import V2API

/// Several threads serve the clients of one member. Connections are spread over them in turn, so
/// two that are opened one after the other are on different threads.
@Suite struct ClientThreadTests {
    /// Runs `body` on several threads at once and records their errors.
    private func inParallel(_ count: Int, _ body: @escaping @Sendable (Int) throws -> Void) {
        let errors = Mutex<[String]>([])
        let group = DispatchGroup()
        for number in 0..<count {
            group.enter()
            Thread.detachNewThread {
                do { try body(number) } catch {
                    errors.withLock { $0.append("client \(number): \(error)") }
                }
                group.leave()
            }
        }
        group.wait()
        #expect(errors.withLock { $0 } == [])
    }

    @Test func aWriteIsSeenOnOtherConnections() throws {
        try SingleNode.with(clientThreads: 3) { node in
            let port = node.port
            inParallel(4) { number in
                let clients = try (0..<3).map { _ in try HTTPConnection(port: port) }
                for round in 0..<200 {
                    let writer = clients[round % 3]
                    let put = try writer.request(
                        "PUT", "/v2/keys/\(number)", form: "value=\(round)")
                    #expect(put.status == (round == 0 ? 201 : 200))
                    for reader in clients {
                        let read = try reader.request("GET", "/v2/keys/\(number)").text
                        #expect(read.contains("\"value\":\"\(round)\""), "\(round): \(read)")
                    }
                }
            }
        }
    }

    @Test func plainAndQuorumReadsAreLinearizable() throws {
        try SingleNode.with(clientThreads: 2) { node in
            let port = node.port
            for round in 0..<20 {
                let clock = Atomic<UInt64>(0)
                let history = Mutex(KeyHistory())
                inParallel(4) { number in
                    let client = try HTTPConnection(port: port)
                    for step in 0..<12 {
                        let value = UInt32(number * 100 + step + 1)
                        let isWrite = (number + step) % 3 == 0
                        let place = history.withLock { history in
                            let now = clock.wrappingAdd(1, ordering: .relaxed).newValue
                            return history.call(
                                isWrite ? .set(value) : .read, client: number, at: now)
                        }
                        let answer =
                            isWrite
                            ? try client.request(
                                "PUT", "/v2/keys/l\(round)", form: "value=\(value)")
                            : try client.request(
                                "GET", "/v2/keys/l\(round)?quorum=\(step.isMultiple(of: 2))")
                        let found = Self.value("node", in: answer.text)
                        let output: KeyOperation.Output =
                            isWrite
                            ? .done(previous: Self.value("prevNode", in: answer.text))
                            : .value(found)
                        history.withLock { history in
                            let now = clock.wrappingAdd(1, ordering: .relaxed).newValue
                            history.answer(place, output, at: now)
                        }
                    }
                }
                let failure = history.withLock { $0.check() }
                #expect(failure == nil, "\(failure.map { "\($0)" } ?? "")")
            }
        }
    }

    /// Returns the value of a node in an answer, or 0 if it has none.
    private static func value(_ node: String, in text: String) -> UInt32 {
        guard let start = text.range(of: "\"\(node)\":{"),
            let value = text[start.upperBound...].range(of: "\"value\":\"")
        else { return KeyOperation.absent }
        return UInt32(text[value.upperBound...].prefix { $0 != "\"" }) ?? KeyOperation.absent
    }

    /// Watches begin while others write. Each gets all events from its index on, once and in order.
    @Test func streamsMissAndRepeatNothing() throws {
        try SingleNode.with(clientThreads: 2) { node in
            let (port, writersCount, writesCount) = (node.port, 2, 400)
            let first = try HTTPConnection(port: port).request(
                "PUT", "/v2/keys/s/first", form: "value=1")
            let start = try #require(first["X-Etcd-Index"].flatMap { UInt64($0) })
            inParallel(writersCount + 6) { number in
                let client = try HTTPConnection(port: port)
                guard number >= writersCount else {
                    for round in 0..<writesCount {
                        let put = try client.request(
                            "PUT", "/v2/keys/s/\(number)", form: "value=\(round)")
                        #expect(put.status < 300)
                    }
                    return
                }
                // From the past, and by long polls, too.
                let isStream = number.isMultiple(of: 2)
                var next = start
                let last = start + UInt64(writersCount * writesCount)
                let query = "wait=true&recursive=true&stream=\(isStream)&waitIndex="
                while next <= last {
                    try client.send("GET /v2/keys/s?\(query)\(next) HTTP/1.1\r\nHost: h\r\n\r\n")
                    #expect(try client.head().status == 200)
                    while next <= last, let event = try client.chunk() {
                        let text = String(decoding: event, as: UTF8.self)
                        #expect(text.contains("\"modifiedIndex\":\(next),"), "\(next): \(text)")
                        next += 1
                    }
                }
            }
        }
    }

    @Test func aChangeOfAuthCountsOnAllThreads() throws {
        try SingleNode.with(clientThreads: 3) { node in
            let clients = try (0..<6).map { _ in try HTTPConnection(port: node.port) }
            let watchers = try (0..<3).map { _ in
                let watcher = try HTTPConnection(port: node.port)
                try watcher.send("GET /v2/keys/a?wait=true HTTP/1.1\r\nHost: h\r\n\r\n")
                #expect(try watcher.head().status == 200)
                return watcher
            }
            let root = "Authorization: Basic cm9vdDpw\r\n"
            for (path, body) in [
                ("users/root", #"{"user":"root","password":"p"}"#),
                ("roles/guest", #"{"role":"guest"}"#),
            ] {
                try clients[0].send(
                    "PUT /v2/auth/\(path) HTTP/1.1\r\nHost: h\r\nContent-Length: \(body.count)\r\n"
                        + "\r\n\(body)")
                #expect(try clients[0].response().status == 201)
            }
            for switcher in clients {
                #expect(try switcher.request("PUT", "/v2/auth/enable").status == 200)
                for client in clients {
                    #expect(try client.request("GET", "/v2/keys/a").status == 401)
                    #expect(try client.request("GET", "/v2/keys/a", headers: root).status == 404)
                }
                #expect(
                    try switcher.request("DELETE", "/v2/auth/enable", headers: root).status == 200)
                for client in clients {
                    #expect(try client.request("GET", "/v2/keys/a").status == 404)
                }
            }
            for watcher in watchers {
                #expect(try watcher.chunk() != nil, "the error")
                #expect(try watcher.chunk() == nil)
            }
        }
    }

    /// Connections close while the engine has their writes and watches.
    @Test func closedConnectionsLeaveNothing() throws {
        try SingleNode.with(clientThreads: 2) { node in
            let port = node.port
            inParallel(4) { number in
                for round in 0..<100 {
                    let client = try HTTPConnection(port: port)
                    if round.isMultiple(of: 2) {
                        try client.send("GET /v2/keys/c?wait=true HTTP/1.1\r\nHost: h\r\n\r\n")
                    } else {
                        try client.send(
                            "PUT /v2/keys/c/\(number)?value=1 HTTP/1.1\r\nHost: h\r\n\r\n")
                    }
                }
            }
            let end = ContinuousClock.now + .seconds(30)
            while try node.onLoop({ engine, port in
                engine.state.v2Store.watchersCount > 0 || port.connections.open > 0
            }) {
                guard ContinuousClock.now < end else {
                    Issue.record("watches or connections are left")
                    return
                }
            }
        }
    }

    @Test func pagesCountTheRequestsOfAllThreads() throws {
        try SingleNode.with(clientThreads: 3) { node in
            let clients = try (0..<3).map { _ in try HTTPConnection(port: node.port) }
            for client in clients {
                #expect(try client.request("PUT", "/v2/keys/a", form: "value=1").status < 300)
                #expect(try client.request("GET", "/v2/keys/a").status == 200)
                #expect(try client.request("GET", "/v2/keys/b").status == 404)
            }
            let metrics = try clients[0].request("GET", "/metrics").text
            #expect(metrics.contains("etcd_http_received_total{method=\"GET\"} 6\n"))
            #expect(metrics.contains("etcd_http_received_total{method=\"PUT\"} 3\n"))
            #expect(metrics.contains("kvd_client_connections 3\n"))
            let store = try clients[1].request("GET", "/v2/stats/store").text
            #expect(store.contains("\"getsSuccess\":3,\"getsFail\":3,"))
        }
    }

    /// Writes that are under way at a stop are answered.
    @Test func aStopAnswersWhatIsUnderWay() throws {
        for _ in 0..<10 {
            let node = try SingleNode(
                on: MultiThreadedEventLoopGroup.singleton.next(), clientThreads: 2)
            try Readiness.wait(node.port)
            let clients = try (0..<8).map { _ in try HTTPConnection(port: node.port) }
            for client in clients {
                #expect(try client.request("GET", "/version").status == 200)
                try client.send("PUT /v2/keys/x?value=1 HTTP/1.1\r\nHost: h\r\n\r\n")
            }
            try node.stop()
            var answeredCount = 0
            for client in clients {
                // A request that came after the stop began may find its connection closed.
                guard let answer = try? client.response() else { continue }
                #expect([200, 201, 500].contains(answer.status))
                answeredCount += 1
            }
            #expect(answeredCount > 0)
        }
    }
}
