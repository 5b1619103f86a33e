import Foundation
import KVClient
import ProcessSupport
import TestSupport

/// A server with a v2 history, whose first stream stalls.
struct StallingHistory {
    private let listener: Int32

    /// - Parameter beforeStall: chooses what the first stream sends of its lines.
    init(
        changes: [Int], storeIndex: Int, beforeStall: @escaping @Sendable ([String]) -> String
    ) throws {
        let cluster = try KvdCluster(size: 1).started()
        let status = try withExtendedLifetime(cluster) {
            try $0.client(0).request("GET", "/v2/status").text
        }
        listener = try Socket.listen()
        Thread.detachNewThread { [listener] in
            var streamCount = 0
            func answer(_ request: String) -> String {
                guard let first = request.firstMatch(of: /waitIndex=(\d+)/).flatMap({ Int($0.1) })
                else { return "Content-Length: \(status.utf8.count)\r\n\r\n" + status }
                let lines = changes.filter { $0 >= first }.map(Self.line)
                streamCount += 1
                return "X-Etcd-Index: \(storeIndex)\r\n\r\n"
                    + (streamCount == 1 ? beforeStall(lines) : lines.joined())
            }
            while Self.serve(accept(listener, nil, nil), answer) {}
            close(listener)
        }
    }

    func client(answerTimeout: Duration = .seconds(60)) throws -> KVClient {
        var configuration = KVClient.Configuration(endpoints: [
            "http://127.0.0.1:\(Socket.port(of: listener))"
        ])
        (configuration.answerTimeout, configuration.learnsMembers) = (answerTimeout, false)
        return try KVClient(configuration)
    }

    func stop() { shutdown(listener, Int32(SHUT_RDWR)) }

    private static func line(_ index: Int) -> String {
        #"{"action":"set","node":{"key":"/a","value":"","#
            + #""modifiedIndex":\#(index),"createdIndex":\#(index)}}"# + "\n"
    }

    /// Answers one request, and waits until the client closes. Returns false without a socket.
    private static func serve(_ socket: Int32, _ answer: (String) -> String) -> Bool {
        guard socket >= 0 else { return false }
        defer { close(socket) }
        var buffer = [UInt8](repeating: 0, count: 4096)
        let count = Foundation.read(socket, &buffer, buffer.count)
        let rest = answer(String(decoding: buffer.prefix(max(count, 0)), as: UTF8.self))
        _ = Socket.send(Array("HTTP/1.1 200 OK\r\nConnection: close\r\n\(rest)".utf8), to: socket)
        while Foundation.read(socket, &buffer, buffer.count) > 0 {}
        return true
    }
}
