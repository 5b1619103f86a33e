import ProcessSupport
import TestSupport

/// Compares two servers' answers to one request.
///
/// Status, significant headers and the body's bytes must be equal, indices included, as both stores
/// are at the same index. Some values are replaced first: cluster ids, Raft's term and index,
/// members' URLs and ids, the order of unsorted listings, and times. Two keys that expire together
/// may be removed a second or two apart, and further after a slow exchange.
struct AnswerComparison {
    /// The servers' URLs and ids, with their replacements.
    let etcdNames: [(own: String, common: String)]
    let kvdNames: [(own: String, common: String)]

    private(set) var lastExchange = Duration.zero
    private(set) var longestExchange = Duration.zero

    /// Notes the time in which both servers answered. It bounds how far apart they read the clock.
    mutating func noteExchange(took time: Duration) {
        (lastExchange, longestExchange) = (time, max(time, longestExchange))
    }

    /// The differences as sentences.
    func problems(
        _ request: TestRequest, _ etcd: HTTPResponse, _ kvd: HTTPResponse
    ) -> [String] {
        var problems: [String] = []
        if etcd.status != kvd.status { problems.append("status") }
        if Self.headers(etcd) != Self.headers(kvd) { problems.append("headers") }
        if request.method == "HEAD" {
            if let problem = lengthProblem(etcd, kvd) { problems.append(problem) }
        } else if let problem = bodyProblem(request, etcd.body, kvd.body) {
            problems.append(problem)
        }
        return problems
    }

    // MARK: - Headers

    /// Sorted headers. Values of a single server are reduced to their form.
    static func headers(_ answer: HTTPResponse) -> [String] {
        var lines: [String] = []
        for header in answer.headers {
            switch header.name {
            // The framing of a body is ignored.
            case "Date", "Content-Length", "Transfer-Encoding": continue
            case "X-Raft-Index", "X-Raft-Term":
                lines.append(header.name + (Int(header.value) == nil ? " is no number" : ""))
            case "X-Etcd-Cluster-Id":
                let isHex = UInt64(header.value, radix: 16) != nil
                lines.append(header.name + (isHex ? "" : " is not hexadecimal"))
            default: lines.append(header.name + ": " + header.value)
            }
        }
        return lines.sorted()
    }

    /// Lengths differ with times, and large bodies have no Content-Length.
    private func lengthProblem(
        _ etcd: HTTPResponse, _ kvd: HTTPResponse
    ) -> String? {
        guard let a = etcd["Content-Length"].flatMap({ Int($0) }),
            let b = kvd["Content-Length"].flatMap({ Int($0) })
        else { return nil }
        return Self.distance(a, b) <= max(a, b) / 5 ? nil : "length"
    }

    // MARK: - Bodies

    private func bodyProblem(
        _ request: TestRequest, _ etcd: [UInt8], _ kvd: [UInt8]
    ) -> String? {
        if etcd == kvd { return nil }
        switch PageKind(request.target) {
        case .counted: return Self.shape(etcd) == Self.shape(kvd) ? nil : "body"
        case .ownToAServer: return etcd.isEmpty == kvd.isEmpty ? nil : "body"
        case .exact: break
        }
        let (etcd, kvd) = (Self.renamed(etcd, etcdNames), Self.renamed(kvd, kvdNames))
        if etcd == kvd { return nil }
        guard let a = CanonicalJSON(etcd), let b = CanonicalJSON(kvd) else {
            return eventsProblem(etcd, kvd)
        }
        // A write with a TTL returns that TTL, less the whole seconds that the write took.
        if ["PUT", "POST"].contains(request.method), a.namesLifetimeOfNode,
            let one = a.lifetimes.first, let other = b.lifetimes.first,
            Self.distance(one, other) > lastExchange.components.seconds
        {
            return "ttl"
        }
        return problem(a, b)
    }

    /// Several events, one on each line.
    private func eventsProblem(_ etcd: [UInt8], _ kvd: [UInt8]) -> String? {
        let (a, b) = (etcd.split(separator: 10), kvd.split(separator: 10))
        guard a.count == b.count, a.count > 1 else { return "body" }
        for (one, other) in zip(a, b) {
            guard let one = CanonicalJSON(Array(one)), let other = CanonicalJSON(Array(other))
            else { return "body" }
            if let problem = problem(one, other) { return problem }
        }
        return nil
    }

    private func problem(_ a: CanonicalJSON, _ b: CanonicalJSON) -> String? {
        if a.text != b.text { return "body" }
        // A TTL depends on two exchanges: its write and this read.
        let skew = Int((longestExchange * 2).components.seconds)
        if zip(a.lifetimes, b.lifetimes).contains(where: { Self.distance($0, $1) > 1 + skew }) {
            return "ttl"
        }
        let areNear = zip(a.expirations, b.expirations).allSatisfy {
            Timestamp.areNear($0, $1, within: 2 + skew)
        }
        return areNear ? nil : "expiration"
    }

    /// Cannot overflow, whatever numbers the servers send.
    private static func distance(_ a: Int, _ b: Int) -> UInt {
        UInt(bitPattern: max(a, b) &- min(a, b))
    }

    static func renamed(
        _ body: [UInt8], _ names: [(own: String, common: String)]
    ) -> [UInt8] {
        var text = String(decoding: body, as: UTF8.self)
        guard Array(text.utf8) == body, names.contains(where: { text.contains($0.own) }) else {
            return body
        }
        for name in names { text = text.replacing(name.own, with: name.common) }
        return Array(text.utf8)
    }

    /// A page without numbers and texts. Names and their order remain.
    private static func shape(_ body: [UInt8]) -> String {
        String(decoding: body, as: UTF8.self)
            .replacing(/:"[^"]*"/, with: ":text").replacing(/:-?[0-9.e+]+/, with: ":number")
    }
}

/// Pages with different bodies on each server.
private enum PageKind {
    case exact
    /// Only names are compared.
    case counted
    case ownToAServer

    init(_ target: String) {
        let path = target.prefix { $0 != "?" }
        switch path {
        case "/v2/stats/self", "/v2/stats/store", "/v2/stats/leader": self = .counted
        case "/metrics", "/debug/vars": self = .ownToAServer
        default: self = .exact
        }
    }
}

/// `"2026-11-23T10:14:27.416034679Z"`, with its quotes, as answers have it.
private enum Timestamp {
    static func areNear(_ a: String, _ b: String, within secondsMax: Int) -> Bool {
        if a == b { return true }
        guard let a = seconds(a), let b = seconds(b) else { return false }
        return abs(a - b) <= secondsMax
    }

    /// Seconds since a fixed date; nil if the text is no time in UTC.
    private static func seconds(_ text: String) -> Int? {
        guard
            let match = text.wholeMatch(
                of: /"(\d{4})-(\d\d)-(\d\d)T(\d\d):(\d\d):(\d\d)(\.\d{1,9})?Z"/)
        else { return nil }
        let parts = [match.1, match.2, match.3, match.4, match.5, match.6].compactMap { Int($0) }
        guard parts.count == 6 else { return nil }
        return daysFromCivil(parts[0], parts[1], parts[2]) * 86_400 + parts[3] * 3_600
            + parts[4] * 60 + parts[5]
    }

    /// Source: Howard Hinnant, "chrono-Compatible Low-Level Date Algorithms".
    private static func daysFromCivil(_ year: Int, _ month: Int, _ day: Int) -> Int {
        let y = month <= 2 ? year - 1 : year
        let era = y / 400
        let yearOfEra = y - era * 400
        let dayOfYear = (153 * (month + (month > 2 ? -3 : 9)) + 2) / 5 + day - 1
        return era * 146_097 + yearOfEra * 365 + yearOfEra / 4 - yearOfEra / 100 + dayOfYear
    }
}
