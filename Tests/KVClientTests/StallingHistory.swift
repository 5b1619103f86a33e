import ClientSupport
import Foundation
import KVClient
import ProcessSupport
import Synchronization
import TestSupport

/// A server with a history, whose streams stall.
struct StallingHistory {
    private let listener: Int32

    /// Serves a v2 history as a kvd before 0.5.1 does. The first stream stalls.
    ///
    /// - Parameter beforeStall: chooses what the first stream sends of its lines.
    init(
        changes: [Int], storeIndex: Int, beforeStall: @escaping @Sendable ([String]) -> String
    ) throws {
        let streamCount = Atomic(0)
        try self.init(changes: changes) { _, lines in
            let isFirst = streamCount.add(1, ordering: .relaxed).oldValue == 0
            return "X-Etcd-Index: \(storeIndex)\r\n\r\n"
                + (isFirst ? beforeStall(lines) : lines.joined())
        }
    }

    /// Serves a v2 history. Each stream stalls after so many changes.
    init(changes: [Int], storeIndex: Int, changesPerStream: Int) throws {
        try self.init(changes: changes) { request, lines in
            let past = "X-Kvd-Has-Past: \(!lines.isEmpty)\r\n"
            return (request.contains("hasPast=true") ? past : "")
                + "X-Etcd-Index: \(storeIndex)\r\n\r\n" + lines.prefix(changesPerStream).joined()
        }
    }

    /// - Parameter stream: returns the further headers and the body for a request and its lines.
    private init(changes: [Int], stream: @escaping @Sendable (String, [String]) -> String) throws {
        let cluster = try KvdCluster(size: 1).started()
        let status = try withExtendedLifetime(cluster) {
            try $0.client(0).request("GET", "/v2/status").text
        }
        try self.init { request in
            guard let first = request.firstMatch(of: /waitIndex=(\d+)/).flatMap({ Int($0.1) })
            else { return "Content-Length: \(status.utf8.count)\r\n\r\n" + status }
            return stream(request, changes.filter { $0 >= first }.map(Self.line))
        }
    }

    /// Serves v3 watches. Each stalls after its creation and the next of the texts.
    init(v3 texts: String..., revision: Int = 9) throws {
        let created = #"{"result":{"header":{"revision":"\#(revision)"},"created":true}}"#
        let unsent = Mutex(texts[...])
        try self.init { _ in "\r\n\(created)\n" + (unsent.withLock { $0.popFirst() } ?? "") }
    }

    /// - Parameter answer: returns the further headers and the body for a request.
    private init(answer: @escaping @Sendable (String) -> String) throws {
        listener = try Socket.listen()
        Thread.detachNewThread { [listener] in
            while Self.serve(accept(listener, nil, nil), answer) {}
            close(listener)
        }
    }

    func client(answerTimeout: Duration = .seconds(60)) throws -> KVClient {
        var configuration = KVClient.Configuration(endpoints: [
            "http://127.0.0.1:\(Socket.port(of: listener))"
        ])
        (configuration.answerTimeout, configuration.learnsMembers) = (answerTimeout, false)
        return try KVClient.patient(configuration)
    }

    func stop() { shutdown(listener, Int32(SHUT_RDWR)) }

    private static func line(_ index: Int) -> String {
        #"{"action":"set","node":{"key":"/a","value":"","#
            + #""modifiedIndex":\#(index),"createdIndex":\#(index)}}"# + "\n"
    }

    /// Ends a text after which the server closes the connection; if doubled, after a silence.
    static let end = "\u{4}"

    /// Answers one request, and waits until the client closes. Returns false without a socket.
    private static func serve(_ socket: Int32, _ answer: (String) -> String) -> Bool {
        guard socket >= 0 else { return false }
        defer { close(socket) }
        var buffer = [UInt8](repeating: 0, count: 4096)
        let count = Foundation.read(socket, &buffer, buffer.count)
        let rest = answer(String(decoding: buffer.prefix(max(count, 0)), as: UTF8.self))
        let text = "HTTP/1.1 200 OK\r\nConnection: close\r\n\(rest.replacing(end, with: ""))"
        _ = Socket.send(Array(text.utf8), to: socket)
        if rest.hasSuffix(end + end) { sleep(6) }
        if rest.hasSuffix(end) { Socket.endOutput(socket) }
        while Foundation.read(socket, &buffer, buffer.count) > 0 {}
        return true
    }
}
