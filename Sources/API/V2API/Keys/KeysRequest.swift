internal import Monitoring
internal import RouteServer
internal import V2Store
internal import RaftModel

/// The methods that `/v2/keys` takes.
enum KeysMethod: Equatable {
    case get, head, put, post, delete

    var isRead: Bool { self == .get || self == .head }
}

/// A valid request for `/v2/keys`. Its views are valid as long as the request's bytes and the
/// scratch memory it was parsed with.
struct KeysRequest {
    var method: KeysMethod
    var value = UnsafeRawBufferPointer(start: nil, count: 0)
    var previousValue = UnsafeRawBufferPointer(start: nil, count: 0)
    /// 0 if there is none.
    var previousIndex: UInt64 = 0
    var previousExists: Bool?
    /// In seconds; nil if the key does not expire.
    var timeToLive: UInt64?
    var refresh: Bool?
    var isDirectory = false
    var isRecursive = false
    var isSorted = false
    var wait = false
    var stream = false
    /// A stream wants the header `X-Kvd-Has-Past`.
    var asksHasPast = false
    var quorum = false
    /// 0 for the next event.
    var waitIndex: UInt64 = 0
    /// The answer to a successful PUT or POST may leave out the node.
    var omitsNode = false
    /// A plain GET waits until the store is at this index; 0 if it does not wait.
    var minIndex: UInt64 = 0
    /// The part of a directory that a plain or quorum GET wants.
    var page = PageRequest()

    enum Operation {
        /// A GET or HEAD.
        case read
        case quorumRead
        case watch
        case write
    }

    var operation: Operation {
        switch method {
        case .head: .read
        case .get where quorum: .quorumRead
        case .get: wait ? .watch : .read
        case .put, .post, .delete: .write
        }
    }

    /// In nanoseconds; nil if the key does not expire. The product wraps, as in etcd:
    /// `reference/client-api.md` §5.
    var lifetime: Int64? { timeToLive.map { Int64(bitPattern: $0) &* 1_000_000_000 } }

    /// Returns the command of a write, without its id and its expiration.
    ///
    /// - Parameter path: the store's path, such as `/1/a`.
    func command(path: UnsafeRawBufferPointer) -> RequestView {
        var view = RequestView()
        view.path = path
        view.value = value
        view.isDirectory = isDirectory
        view.previousValue = previousValue
        view.previousIndex = previousIndex
        view.previousExists = previousExists
        view.recursive = isRecursive
        view.sorted = isSorted
        view.quorum = quorum
        view.stream = stream
        view.since = waitIndex
        view.refresh = refresh
        view.method =
            switch method {
            case .put: .put
            case .post: .post
            case .delete: .delete
            case .get, .head: .quorumGet
            }
        return view
    }
}

extension KeysRequest {
    /// Validates the parameters, in the order of `reference/client-api.md` §2.
    ///
    /// - Parameters:
    ///   - form: the body of a PUT or POST. It takes precedence over the query.
    ///   - scratch: is emptied and takes the decoded values.
    static func parse(
        _ method: KeysMethod, query: UnsafeRawBufferPointer, form: FormBody,
        scratch: inout ByteWriter
    ) throws(KeysError) -> KeysRequest {
        scratch.removeAll()
        var fields = FormFields()
        if form.isAbsent && query.isEmpty { return KeysRequest(method: method) }
        try readFields(&fields, query: query, form: form, scratch: &scratch)
        scratch.reserve(fields.encodedBytesCount)
        var reader = FieldReader(fields: fields)
        return try reader.request(method, scratch: &scratch)
    }

    /// The first fault counts, and the body comes first.
    private static func readFields(
        _ fields: inout FormFields, query: UnsafeRawBufferPointer, form: FormBody,
        scratch: inout ByteWriter
    ) throws(KeysError) {
        if let fault = form.sizeFault { throw fault }
        if let problem = form.mediaTypeProblem { throw .form(problem) }
        try fields.read(form.bytes, scratch: &scratch)
        try fields.read(query, scratch: &scratch)
    }
}

/// The form in a request's body.
struct FormBody {
    /// Empty if the body is not a form.
    var bytes = UnsafeRawBufferPointer(start: nil, count: 0)
    /// Set if the form is above the limit. Its bytes were dropped.
    var sizeFault: KeysError?
    /// Set if the header `Content-Type` is malformed.
    var mediaTypeProblem: String?

    var isAbsent: Bool { bytes.isEmpty && sizeFault == nil && mediaTypeProblem == nil }
}

/// Turns the raw fields into values.
private struct FieldReader {
    let fields: FormFields

    mutating func request(
        _ method: KeysMethod, scratch: inout ByteWriter
    ) throws(KeysError) -> KeysRequest {
        var request = KeysRequest(method: method)
        request.previousIndex = try index(.prevIndex, &scratch) ?? 0
        request.waitIndex = try index(.waitIndex, &scratch) ?? 0
        request.isRecursive = try flag(.recursive, &scratch) ?? false
        request.isSorted = try flag(.sorted, &scratch) ?? false
        request.wait = try flag(.wait, &scratch) ?? false
        request.isDirectory = try flag(.dir, &scratch) ?? false
        request.quorum = try flag(.quorum, &scratch) ?? false
        request.stream = try flag(.stream, &scratch) ?? false
        if request.wait, method != .get {
            throw KeysError(.invalidField, "\"wait\" can only be used with GET requests")
        }
        request.previousValue = bytes(.prevValue, &scratch)
        if fields.has(.prevValue), request.previousValue.isEmpty {
            throw KeysError(.previousValueRequired, "\"prevValue\" cannot be empty")
        }
        request.timeToLive = try timeToLive(&scratch)
        request.previousExists = try unquotedFlag(.prevExist, &scratch)
        request.value = bytes(.value, &scratch)
        request.refresh = try unquotedFlag(.refresh, &scratch)
        if method == .put || method == .post, fields.has(.noValueOnSuccess) {
            // An etcd 2.3 ignores it, so an invalid value is no error.
            request.omitsNode = FormValue.flag(bytes(.noValueOnSuccess, &scratch)) ?? false
        }
        if method.isRead { try readOwn(&request, &scratch) }
        if request.refresh == true {
            guard request.value.isEmpty else {
                throw KeysError(.refreshWithValue, "A value was provided on a refresh")
            }
            guard request.timeToLive != nil else {
                throw KeysError(.refreshWithoutTTL, "No TTL value set")
            }
        }
        return request
    }

    /// Reads the parameters that only kvd has.
    @inline(__always)
    private func readOwn(
        _ request: inout KeysRequest, _ scratch: inout ByteWriter
    ) throws(KeysError) {
        request.minIndex = try index(.minIndex, &scratch) ?? 0
        if request.stream { request.asksHasPast = try flag(.hasPast, &scratch) ?? false }
        guard fields.havePage else { return }
        var page = PageRequest()
        page.keysOnly = try flag(.keysOnly, &scratch) ?? false
        page.isCount = try flag(.count, &scratch) ?? false
        page.version = try index(.version, &scratch) ?? 0
        page.after = bytes(.after, &scratch)
        if fields.has(.limit) {
            guard let limit = FormValue.number(bytes(.limit, &scratch)), limit > 0 else {
                throw .invalidValue(.invalidField, of: .limit)
            }
            page.limit = Int(clamping: limit)
        }
        if let fault = page.fault(wait: request.wait) { throw KeysError(.invalidField, fault) }
        request.page = page
    }

    @inline(__always)
    private func bytes(
        _ parameter: KeysParameter, _ scratch: inout ByteWriter
    ) -> UnsafeRawBufferPointer {
        let field = fields[parameter]
        if field.isEncoded { return PercentCoding.decodeForm(field.bytes, into: &scratch) }
        return field.bytes
    }

    private func index(
        _ parameter: KeysParameter, _ scratch: inout ByteWriter
    ) throws(KeysError) -> UInt64? {
        guard fields.has(parameter) else { return nil }
        guard let number = FormValue.number(bytes(parameter, &scratch)) else {
            throw .invalidValue(.indexNotNumber, of: parameter)
        }
        return number
    }

    private func flag(
        _ parameter: KeysParameter, _ scratch: inout ByteWriter
    ) throws(KeysError) -> Bool? {
        guard fields.has(parameter) else { return nil }
        guard let flag = FormValue.flag(bytes(parameter, &scratch)) else {
            throw .invalidValue(.invalidField, of: parameter)
        }
        return flag
    }

    /// The texts for `prevExist` and `refresh` name the parameter without quotes.
    private func unquotedFlag(
        _ parameter: KeysParameter, _ scratch: inout ByteWriter
    ) throws(KeysError) -> Bool? {
        guard fields.has(parameter) else { return nil }
        guard let flag = FormValue.flag(bytes(parameter, &scratch)) else {
            throw KeysError(.invalidField, "invalid value for \(parameter.name)")
        }
        return flag
    }

    /// An empty value counts as none.
    private func timeToLive(_ scratch: inout ByteWriter) throws(KeysError) -> UInt64? {
        guard fields.has(.ttl) else { return nil }
        let text = bytes(.ttl, &scratch)
        if text.isEmpty { return nil }
        guard let seconds = FormValue.number(text) else {
            throw .invalidValue(.ttlNotNumber, of: .ttl)
        }
        return seconds
    }
}

extension FormFields {
    /// Whether a parameter of `PageRequest` is present.
    fileprivate var havePage: Bool {
        has(.limit) || has(.after) || has(.version)
            || has(.keysOnly) || has(.count)
    }
}

/// Values of parameters. Source: `reference/client-api.md` §2.
enum FormValue {
    /// Decimal digits only, up to 2^64-1.
    static func number(_ text: UnsafeRawBufferPointer) -> UInt64? {
        guard !text.isEmpty else { return nil }
        var number: UInt64 = 0
        for byte in text {
            guard byte >= UInt8(ascii: "0"), byte <= UInt8(ascii: "9") else { return nil }
            let (shifted, overflowsShift) = number.multipliedReportingOverflow(by: 10)
            let (sum, overflows) = shifted.addingReportingOverflow(
                UInt64(byte - UInt8(ascii: "0")))
            guard !overflowsShift, !overflows else { return nil }
            number = sum
        }
        return number
    }

    static func flag(_ text: UnsafeRawBufferPointer) -> Bool? {
        let yes: [StaticString] = ["true", "1", "t", "T", "TRUE", "True"]
        let no: [StaticString] = ["false", "0", "f", "F", "FALSE", "False"]
        for word in yes where ByteSearch.equal(text, word) { return true }
        for word in no where ByteSearch.equal(text, word) { return false }
        return nil
    }
}
