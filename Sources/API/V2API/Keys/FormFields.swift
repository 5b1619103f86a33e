internal import Monitoring
internal import RouteServer

/// The parameters of `/v2/keys`: etcd 2.3's, one of etcd 3.4, and kvd's own. All others are
/// ignored.
enum KeysParameter: Int, CaseIterable {
    case value, ttl, prevValue, prevIndex, prevExist, refresh
    case dir, recursive, sorted, wait, waitIndex, quorum, stream
    /// Added in etcd 3.4.
    case noValueOnSuccess
    /// A GET waits until this member's store is at this index.
    case minIndex
    /// The head of a stream says whether events from the history follow.
    case hasPast
    // Pages of a GET: see `PageRequest`.
    case limit, after, version, keysOnly, count

    var name: StaticString {
        switch self {
        case .value: "value"
        case .ttl: "ttl"
        case .prevValue: "prevValue"
        case .prevIndex: "prevIndex"
        case .prevExist: "prevExist"
        case .refresh: "refresh"
        case .dir: "dir"
        case .recursive: "recursive"
        case .sorted: "sorted"
        case .wait: "wait"
        case .waitIndex: "waitIndex"
        case .quorum: "quorum"
        case .stream: "stream"
        case .noValueOnSuccess: "noValueOnSuccess"
        case .minIndex: "minIndex"
        case .hasPast: "hasPast"
        case .limit: "limit"
        case .after: "after"
        case .version: "version"
        case .keysOnly: "keysOnly"
        case .count: "count"
        }
    }

    /// Names are case-sensitive.
    @inline(__always)
    init?(_ name: UnsafeRawBufferPointer) {
        if ByteSearch.equal(name, "value") {
            self = .value
            return
        }
        for parameter in Self.others where ByteSearch.equal(name, parameter.name) {
            self = parameter
            return
        }
        return nil
    }

    private static let others = allCases.filter { $0 != .value }
}

/// The known parameters of one request, as the raw bytes of each first occurrence.
///
/// Forms are parsed like in Go's `net/url` (`reference/client-api.md` §2): `&` separates pairs, and
/// the first `=` separates name and value. Both may contain `+` and percent escapes. Nothing is
/// copied or decoded here, but all escapes are checked, also those of unknown parameters.
struct FormFields {
    struct Field {
        var start: UnsafeRawPointer?
        var count = 0
        /// It contains `%` or `+` and has to be decoded.
        var isEncoded = false

        var bytes: UnsafeRawBufferPointer { UnsafeRawBufferPointer(start: start, count: count) }
    }

    private var fields = InlineArray<21, Field>(repeating: Field())
    /// A bit for each parameter. Reading a field copies the whole array, so absent ones
    /// are not read.
    private var present: UInt32 = 0
    /// The most bytes that the decoded fields take.
    private(set) var encodedBytesCount = 0

    init() { assert(KeysParameter.allCases.count == fields.count, "a field for each parameter") }

    @inline(__always)
    func has(_ parameter: KeysParameter) -> Bool { present & 1 << parameter.rawValue != 0 }

    @inline(__always)
    subscript(parameter: KeysParameter) -> Field {
        has(parameter) ? fields[parameter.rawValue] : Field()
    }

    /// Reads a body or a query. Fields that are present already stay as they are.
    ///
    /// Reads on after malformed pairs, and then throws: for a semicolon if there is one, else for
    /// the first broken escape.
    mutating func read(
        _ form: UnsafeRawBufferPointer, scratch: inout ByteWriter
    ) throws(KeysError) {
        var fault: KeysError?
        var rest = form
        while !rest.isEmpty {
            let end = ByteSearch.first(UInt8(ascii: "&"), in: rest) ?? rest.count
            let piece = UnsafeRawBufferPointer(rebasing: rest[..<end])
            rest = UnsafeRawBufferPointer(rebasing: rest[min(end + 1, rest.count)...])
            if piece.isEmpty { continue }
            if ByteSearch.first(UInt8(ascii: ";"), in: piece) != nil {
                fault = .semicolon
                continue
            }
            if let found = readPiece(piece, scratch: &scratch), fault == nil { fault = found }
        }
        if let fault { throw fault }
    }

    @inline(__always)
    private mutating func readPiece(
        _ piece: UnsafeRawBufferPointer, scratch: inout ByteWriter
    ) -> KeysError? {
        let equals = ByteSearch.first(UInt8(ascii: "="), in: piece) ?? piece.count
        let name = UnsafeRawBufferPointer(rebasing: piece[..<equals])
        let value = UnsafeRawBufferPointer(rebasing: piece[min(equals + 1, piece.count)...])
        var isEncoded = ByteSearch.first(UInt8(ascii: "+"), in: value) != nil
        if ByteSearch.first(UInt8(ascii: "%"), in: piece) != nil {
            for part in [name, value] {
                guard let broken = PercentCoding.firstBroken(part) else { continue }
                return .brokenEscape(UnsafeRawBufferPointer(rebasing: part[broken...]))
            }
            isEncoded = true
        }
        guard let parameter = Self.parameter(name, scratch: &scratch) else { return nil }
        guard !has(parameter) else { return nil }
        present |= 1 << parameter.rawValue
        fields[parameter.rawValue] = Field(
            start: value.baseAddress, count: value.count, isEncoded: isEncoded)
        if isEncoded { encodedBytesCount += value.count }
        return nil
    }

    @inline(__always)
    private static func parameter(
        _ name: UnsafeRawBufferPointer, scratch: inout ByteWriter
    ) -> KeysParameter? {
        if let parameter = KeysParameter(name) { return parameter }
        guard ByteSearch.first(UInt8(ascii: "%"), in: name) != nil else { return nil }
        let mark = scratch.count
        defer { scratch.truncate(to: mark) }
        return KeysParameter(PercentCoding.decodeForm(name, into: &scratch))
    }
}
