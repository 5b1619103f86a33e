internal import Glibc

/// Finds a method by the bytes of its path, without making a string.
package struct MethodTable {
    struct Entry {
        fileprivate let path: [UInt8]
        let method: Method
        let counter: CallCounter?
    }

    /// Indexed by the length of the path.
    private var entries: [[Entry]] = []
    let refusal: CallStatus?

    /// Serves `methods` and the health service.
    package init(_ methods: [String: Method], meter: CallMeter? = nil) {
        refusal = nil
        for (path, method) in methods.merging(
            HealthService.methods, uniquingKeysWith: { a, _ in a })
        {
            while entries.count <= path.utf8.count { entries.append([]) }
            entries[path.utf8.count].append(
                Entry(
                    path: Array(path.utf8), method: method, counter: meter?.makeCounter(path: path))
            )
        }
    }

    /// Ends every call with `status`.
    init(refusing status: CallStatus) { refusal = status }

    func method(at path: UnsafeRawBufferPointer) -> Entry? {
        if path.count < entries.count, let start = path.baseAddress {
            for entry in entries[path.count] where memcmp(entry.path, start, path.count) == 0 {
                return entry
            }
        }
        return nil
    }

    /// Returns the status of a call whose path has no method.
    func status(ofUnknown path: [UInt8]) -> CallStatus {
        if let refusal { return refusal }
        let parts = path.split(separator: UInt8(ascii: "/"))
        let names = parts.map { String(decoding: $0, as: UTF8.self) }
        guard names.count == 2 else {
            let text = String(decoding: path, as: UTF8.self)
            return CallStatus(code: 12, message: "malformed method name: \"\(text)\"")
        }
        let prefix = Array("/\(names[0])/".utf8)
        guard entries.joined().contains(where: { $0.path.starts(with: prefix) }) else {
            return CallStatus(code: 12, message: "unknown service \(names[0])")
        }
        return CallStatus(code: 12, message: "unknown method \(names[1]) for service \(names[0])")
    }
}
