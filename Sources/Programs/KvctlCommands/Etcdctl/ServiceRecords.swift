internal import Foundation
internal import Glibc

/// `--discovery-srv`: a cluster's client URLs from the DNS, those with TLS first.
enum ServiceRecords {
    /// - Parameter suffix: tells several clusters in one domain apart.
    static func clientURLs(of domain: String, suffix: String = "") throws(ClusterError) -> [String]
    {
        var (urls, reasons) = ([String](), [String]())
        for (service, scheme) in [("etcd-client-ssl", "https"), ("etcd-client", "http")] {
            let name = "_\(service)\(suffix.isEmpty ? "" : "-")\(suffix)._tcp.\(domain)"
            do throws(ClusterError) {
                urls += try lookUp(name).map { "\(scheme)://\($0.host):\($0.port)" }
            } catch { reasons.append("lookup \(name)\(error)") }
        }
        guard reasons.count < 2 else {
            throw ClusterError("dns lookup errors: \(reasons.joined(separator: " and "))")
        }
        return urls
    }

    /// The text of a thrown error is the part that follows the name in Go's message.
    private static func lookUp(_ name: String) throws(ClusterError) -> [ServiceAnswer.Target] {
        var last = ClusterError(": no such host")
        for server in servers {
            let id = UInt16.random(in: .min ... .max)
            guard let question = ServiceAnswer.question(name, id: id) else { throw last }
            let bytes: [UInt8]
            do throws(ClusterError) { bytes = try exchange(question, with: server) } catch {
                last = ClusterError(" on \(server):53: \(error)")
                continue
            }
            guard let answer = ServiceAnswer(bytes, id: id) else {
                last = ClusterError(" on \(server):53: cannot unmarshal DNS message")
                continue
            }
            guard !answer.targets.isEmpty else {
                throw ClusterError(" on \(server):53: no such host")
            }
            return answer.targets.sorted { ($0.priority, $1.weight) < ($1.priority, $0.weight) }
        }
        throw last
    }

    /// The IPv4 name servers in `/etc/resolv.conf`.
    static var servers: [String] {
        let text = (try? String(contentsOfFile: "/etc/resolv.conf", encoding: .utf8)) ?? ""
        let named = text.split(separator: "\n").compactMap { line -> String? in
            let words = line.split(whereSeparator: \.isWhitespace)
            guard words.count > 1, words[0] == "nameserver", !words[1].contains(":") else {
                return nil
            }
            return String(words[1])
        }
        return named.isEmpty ? ["127.0.0.1"] : named
    }

    private static func exchange(
        _ question: [UInt8], with server: String
    ) throws(ClusterError) -> [UInt8] {
        let socket = Glibc.socket(AF_INET, Int32(SOCK_DGRAM.rawValue), 0)
        guard socket >= 0 else { throw ClusterError(lastProblem) }
        defer { close(socket) }
        var limit = timeval(tv_sec: 5, tv_usec: 0)
        setsockopt(
            socket, SOL_SOCKET, SO_RCVTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = in_port_t(53).bigEndian
        guard inet_pton(AF_INET, server, &address.sin_addr) == 1 else {
            throw ClusterError("dial udp: address \(server): no suitable address found")
        }
        var size = socklen_t(MemoryLayout<sockaddr_in>.size)
        // A connected socket accepts answers only from this server.
        let isConnected = withUnsafePointer(to: &address) { address in
            address.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                connect(socket, $0, size) == 0
            }
        }
        guard isConnected, send(socket, question, question.count, 0) == question.count else {
            throw ClusterError("dial udp \(server):53: connect: \(lastProblem)")
        }
        var buffer = [UInt8](repeating: 0, count: 65_536)
        let count = recv(socket, &buffer, buffer.count, 0)
        if count > 0 { return Array(buffer[..<count]) }

        let reason = errno == EAGAIN ? "i/o timeout" : "read: \(lastProblem)"
        withUnsafeMutablePointer(to: &address) { address in
            address.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                _ = getsockname(socket, $0, &size)
            }
        }
        let own = withUnsafeBytes(of: address.sin_addr.s_addr) {
            $0.map { "\($0)" }.joined(separator: ".")
        }
        let port = in_port_t(bigEndian: address.sin_port)
        throw ClusterError("read udp \(own):\(port)->\(server):53: \(reason)")
    }

    private static var lastProblem: String { String(cString: strerror(errno)).lowercased() }
}
