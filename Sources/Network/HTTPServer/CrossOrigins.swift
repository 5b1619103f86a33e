internal import TextFormats

/// The web pages that may send requests to this port: `--cors`. Source:
/// `docs/reference/client-api.md` §12.
///
/// Each request gets a small number that identifies the headers of its response. A port without the
/// flag only compares that number.
package struct CrossOrigins {
    /// Identifies the origin whose headers a response has, if any.
    package struct Grant: Equatable {
        fileprivate var number: UInt16

        package static let none = Grant(number: .max)
    }

    package let isEmpty: Bool
    /// With `*`, all responses have its headers, even without an `Origin`.
    private let allowsAll: Bool
    private let numbers: [String: UInt16]
    /// The header lines of each origin.
    private let lines: [[UInt8]]

    /// - Parameter origins: the value of the flag.
    package init(_ origins: Set<String>) {
        let sorted = origins.contains("*") ? ["*"] : Array(origins.sorted().prefix(Self.originsMax))
        allowsAll = sorted == ["*"]
        isEmpty = sorted.isEmpty
        var numbers: [String: UInt16] = [:]
        for (number, origin) in sorted.enumerated() { numbers[origin] = UInt16(number) }
        self.numbers = numbers
        lines = sorted.map { Array(Self.lines(of: $0).utf8) }
    }

    /// This is far more than a flag can hold.
    private static let originsMax = Int(UInt16.max)

    /// - Parameter origin: the request's header; nil if there is none.
    package func grant(to origin: String?) -> Grant {
        if allowsAll { return Grant(number: 0) }
        guard let origin, let number = number(of: origin) else { return .none }
        return Grant(number: number)
    }

    /// Returns the header lines for `grant`, which must not be `.none`.
    package func lines(of grant: Grant) -> [UInt8] { lines[Int(grant.number)] }

    /// Returns the header fields for `grant`.
    package func fields(of grant: Grant) -> [(name: String, value: String)] {
        guard grant != .none else { return [] }
        return fields(for: numbers.first { $0.value == grant.number }?.key)
    }

    /// Returns the header fields for a response to `origin`, or none if it may not read the
    /// response.
    package func fields(for origin: String?) -> [(name: String, value: String)] {
        if allowsAll { return Self.fields(of: "*") }
        guard let origin, number(of: origin) != nil else { return [] }
        return Self.fields(of: origin)
    }

    private func number(of origin: String) -> UInt16? {
        numbers[origin.cut(toBytes: WebAddress.bytesMax)]
    }

    private static func lines(of origin: String) -> String {
        fields(of: origin).map { "\($0.name): \($0.value)\r\n" }.joined()
    }

    private static func fields(of origin: String) -> [(name: String, value: String)] {
        [
            ("Access-Control-Allow-Methods", "POST, GET, OPTIONS, PUT, DELETE"),
            ("Access-Control-Allow-Origin", origin),
            ("Access-Control-Allow-Headers", "accept, content-type, authorization"),
        ]
    }
}
