/// The SRV records of an answer from the DNS. Source: RFC 1035 §4, RFC 2782.
struct ServiceAnswer: Equatable {
    struct Target: Equatable {
        var priority: Int
        var weight: Int
        var port: Int
        var host: String
    }

    private(set) var targets: [Target] = []

    private static let serviceType = 33

    /// Builds a query for the SRV records of a name; nil if the name is invalid.
    static func question(_ name: String, id: UInt16) -> [UInt8]? {
        var bytes: [UInt8] = [UInt8(id >> 8), UInt8(id & 0xFF), 1, 0, 0, 1, 0, 0, 0, 0, 0, 0]
        for label in name.split(separator: ".") {
            guard label.utf8.count < 64, label.utf8.allSatisfy(isAllowed) else { return nil }
            bytes += [UInt8(label.utf8.count)] + label.utf8
        }
        guard bytes.count < 12 + 254 else { return nil }
        return bytes + [0, 0, UInt8(serviceType), 0, 1]
    }

    private static func isAllowed(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
            UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-"), UInt8(ascii: "_"):
            true
        default: false
        }
    }

    /// Returns nil if `bytes` are malformed or do not answer the query with this id.
    init?(_ bytes: [UInt8], id: UInt16) {
        var reader = Reader(bytes: bytes)
        guard reader.number() == Int(id), let flags = reader.number(), flags & 0x8000 != 0,
            let questions = reader.number(), let answers = reader.number(),
            reader.skip(4)
        else { return nil }
        for _ in 0..<questions { guard reader.name() != nil, reader.skip(4) else { return nil } }
        for _ in 0..<answers {
            guard reader.name() != nil, let type = reader.number(), reader.skip(6),
                let length = reader.number()
            else { return nil }
            let end = reader.place + length
            guard end <= bytes.count else { return nil }
            if type == Self.serviceType {
                guard let priority = reader.number(), let weight = reader.number(),
                    let port = reader.number(), let host = reader.name()
                else { return nil }
                // The target "." means that the service is not available.
                if host != "." {
                    targets.append(
                        Target(priority: priority, weight: weight, port: port, host: host))
                }
            }
            reader.place = end
        }
    }

    private struct Reader {
        let bytes: [UInt8]
        var place = 0

        mutating func skip(_ count: Int) -> Bool {
            place += count
            return place <= bytes.count
        }

        mutating func number() -> Int? {
            guard place + 2 <= bytes.count else { return nil }
            defer { place += 2 }
            return Int(bytes[place]) << 8 | Int(bytes[place + 1])
        }

        /// Reads a name. The result has a trailing dot, as Go prints it.
        mutating func name() -> String? {
            var (text, position, end) = ("", place, Int?.none)
            // The loop is bounded, because compression pointers can form a cycle.
            for _ in 0..<128 {
                guard position < bytes.count else { return nil }
                let length = Int(bytes[position])
                if length >= 0xC0 {
                    guard position + 1 < bytes.count else { return nil }
                    end = end ?? position + 2
                    position = (length & 0x3F) << 8 | Int(bytes[position + 1])
                    continue
                }
                position += 1
                guard length > 0 else {
                    place = end ?? position
                    return text.isEmpty ? "." : text
                }
                guard length < 64, position + length <= bytes.count else { return nil }
                text += String(decoding: bytes[position..<position + length], as: UTF8.self) + "."
                position += length
            }
            return nil
        }
    }
}
