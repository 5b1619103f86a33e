internal import Monitoring
internal import HTTPServer
package import NIOCore
internal import NIOHTTP1
internal import RouteServer

/// The client port's parsers without a server, for `Fuzzing`. Results are texts, so that two
/// results can be compared.
package enum RequestBytes {
    /// The result of reading bytes.
    package enum Reading: Equatable, Sendable {
        case request(String)
        /// Nothing more is read.
        case refused
    }

    /// Makes `channel` read requests like a connection, with the same limits.
    ///
    /// - Parameter usesDecoder: for usual requests, too. The result must be the same.
    package static func addReaders(
        to channel: any Channel, usesDecoder: Bool, _ took: @escaping (Reading) -> Void
    ) throws {
        try RequestRecorder.add(to: channel, usesDecoder: usesDecoder) { request in
            took(request.map { .request($0.text) } ?? .refused)
        }
    }

    /// Returns the parameters of a request for keys, or nil if they are refused.
    ///
    /// `isSettled` says whether they can be written as a form and read again with the same result.
    package static func keysParameters(
        _ method: UInt8, query: UnsafeRawBufferPointer, form: UnsafeRawBufferPointer
    ) -> (text: String, isSettled: Bool)? {
        let methods: [KeysMethod] = [.get, .head, .put, .post, .delete]
        let method = methods[Int(method) % methods.count]
        var scratch = ByteWriter(capacity: 1)
        guard
            let read = try? KeysRequest.parse(
                method, query: query, form: FormBody(bytes: form), scratch: &scratch)
        else { return nil }
        let text = read.text
        var again = ByteWriter(capacity: 1)
        let written = read.form
        let isSettled = written.withUnsafeBytes { written in
            let empty = UnsafeRawBufferPointer(start: nil, count: 0)
            let second = try? KeysRequest.parse(
                method, query: empty, form: FormBody(bytes: written), scratch: &again)
            return second?.text == text
        }
        return (text, isSettled)
    }

    /// Returns the route of a target. A clean path must not change, and a cleaned path must be
    /// clean.
    package static func route(_ line: UnsafeRawBufferPointer, method: UInt8) -> String {
        var scratch = ByteWriter(capacity: 1)
        switch RouteTable.resolve(line, MethodSet(rawValue: 1 << (method % 6)), scratch: &scratch) {
        case .endpoint(let endpoint, let target):
            precondition(PathCleaner.cleaned(target.path) == Array(target.path), "not clean")
            return "\(endpoint) \(Array(target.path)) \(Array(target.query))"
        case .redirection(let target):
            let clean = PathCleaner.cleaned(target.path)
            precondition(clean.withUnsafeBytes { PathCleaner.isClean($0) }, "not cleaned")
            precondition(clean != Array(target.path), "a redirection to itself")
            return "to \(PathCleaner.escaped(clean))"
        case .badTarget: return "bad"
        case .notFound: return "absent"
        case .methodNotAllowed(let route): return "not so at \(route.path)"
        }
    }

    /// Says whether a `Content-Type` is that of a form, or why it is malformed.
    package static func mediaType(_ text: String) -> String {
        let type = MediaType(text)
        return type.problem ?? "\(type.isForm)"
    }
}

extension ClientRequest {
    /// The request and its route.
    fileprivate var text: String {
        let body = body.map { Array($0.readableBytesView) }
        let route = head.target.withUnsafeReadableBytes { RequestBytes.route($0, method: 0) }
        return """
            \(head.method) \(String(buffer: head.target)) \(head.isHTTP10) \(head.headers) \
            \(body ?? []) \(isBodyTooLarge) \(facts) \(framing.keepsAlive) \(route)
            """
    }
}

extension KeysRequest {
    fileprivate var text: String {
        """
        \(method) \(Array(value)) \(Array(previousValue)) \(previousIndex) \
        \(String(describing: previousExists)) \(String(describing: timeToLive)) \
        \(String(describing: refresh)) \(isDirectory) \(isRecursive) \(isSorted) \(wait) \(stream) \
        \(quorum) \(waitIndex) \(omitsNode) \(minIndex) \(page.limit) \(Array(page.after)) \
        \(page.version) \(page.keysOnly) \(page.isCount)
        """
    }

    /// Returns a form with the same parameters.
    fileprivate var form: [UInt8] {
        var pairs: [(KeysParameter, [UInt8])] = [
            (.value, Array(value)), (.prevIndex, Array("\(previousIndex)".utf8)),
            (.dir, Self.word(isDirectory)), (.recursive, Self.word(isRecursive)),
            (.sorted, Self.word(isSorted)), (.stream, Self.word(stream)),
            (.quorum, Self.word(quorum)), (.waitIndex, Array("\(waitIndex)".utf8)),
            (.noValueOnSuccess, Self.word(omitsNode)),
        ]
        if !previousValue.isEmpty { pairs.append((.prevValue, Array(previousValue))) }
        if let previousExists { pairs.append((.prevExist, Self.word(previousExists))) }
        if let timeToLive { pairs.append((.ttl, Array("\(timeToLive)".utf8))) }
        if let refresh { pairs.append((.refresh, Self.word(refresh))) }
        if wait { pairs.append((.wait, Self.word(wait))) }
        if method.isRead { pairs += ownPairs }
        var form: [UInt8] = []
        for (parameter, value) in pairs {
            if !form.isEmpty { form.append(UInt8(ascii: "&")) }
            parameter.name.withUTF8Buffer { form += $0 }
            form.append(UInt8(ascii: "="))
            for byte in value {
                form += "%\(byte < 16 ? "0" : "")\(String(byte, radix: 16))".utf8
            }
        }
        return form
    }

    private var ownPairs: [(KeysParameter, [UInt8])] {
        var pairs: [(KeysParameter, [UInt8])] = [(.minIndex, Array("\(minIndex)".utf8))]
        // None of these is allowed with a watch.
        if page.limit != .max { pairs.append((.limit, Array("\(page.limit)".utf8))) }
        if !page.after.isEmpty { pairs.append((.after, Array(page.after))) }
        if page.version != 0 { pairs.append((.version, Array("\(page.version)".utf8))) }
        if page.keysOnly { pairs.append((.keysOnly, Self.word(true))) }
        if page.isCount { pairs.append((.count, Self.word(true))) }
        return pairs
    }

    private static func word(_ flag: Bool) -> [UInt8] { Array("\(flag)".utf8) }
}
