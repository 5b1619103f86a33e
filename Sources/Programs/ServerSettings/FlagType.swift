internal import Addresses
internal import Platform
internal import TextFormats

/// The syntax of a flag's value, its default, and its type in the server.
struct FlagType<Value>: Sendable {
    let kind: FlagDefinition.Kind
    var defaultText = ""
    /// Converts a text that `kind` accepts.
    let convert: @Sendable (String) -> Value?
}

extension FlagType where Value == String {
    static var text: Self { Self(kind: .text) { $0 } }

    static func text(as kind: FlagDefinition.Kind = .text, default text: String = "") -> Self {
        Self(kind: kind, defaultText: text) { $0 }
    }
}

extension FlagType where Value == String? {
    /// An empty text is nil.
    static var optionalText: Self { Self(kind: .text) { .some($0.isEmpty ? nil : $0) } }
}

extension FlagType where Value == [String] {
    static var list: Self { list(default: "") }

    static func list(default text: String) -> Self {
        Self(kind: .text, defaultText: text) { $0.listItems }
    }
}

extension FlagType where Value == Bool {
    static var boolean: Self { boolean(default: false) }

    static func boolean(default value: Bool) -> Self {
        Self(kind: .boolean, defaultText: "\(value)") { Bool($0) }
    }
}

extension FlagType where Value == UInt64 {
    static func number(in range: ClosedRange<UInt64> = .unlimited, default value: UInt64) -> Self {
        Self(kind: .unsigned(range), defaultText: "\(value)") { UInt64($0) }
    }
}

extension FlagType where Value == Int {
    /// A larger number than an `Int` holds is `Int.max`.
    static func count(in range: ClosedRange<UInt64> = .unlimited, default value: Int) -> Self {
        Self(kind: .unsigned(range), defaultText: "\(value)") { text in
            UInt64(text).map { Int(clamping: $0) }
        }
    }
}

extension FlagType where Value == Int? {
    static var limit: Self { limit(in: .unlimited) }

    /// A `count` whose default, 0, is nil.
    static func limit(in range: ClosedRange<UInt64>) -> Self {
        Self(kind: .unsigned(range), defaultText: "0") { text in
            UInt64(text).map { number -> Int? in number == 0 ? nil : Int(clamping: number) }
        }
    }
}

extension FlagType where Value == Duration {
    static func milliseconds(default value: Duration) -> Self {
        Self(kind: .unsigned(.unlimited), defaultText: "\(value.inMilliseconds)") { text in
            UInt64(text).map { Duration(clamping: $0, times: .milliseconds(1)) }
        }
    }
}

extension FlagType where Value == Duration? {
    /// A number of seconds, of which 0 is nil.
    static func secondsOrNever(default seconds: Int) -> Self {
        Self(kind: .unsigned(.unlimited), defaultText: "\(seconds)") { text in
            UInt64(text).map { Duration(clamping: $0, times: .seconds(1)).nilIfZero }
        }
    }

    /// One of Go's durations. An empty text is nil.
    static var duration: Self { Self(kind: .syntax(.duration)) { .some(TimeSpan.parse($0)) } }

    static func duration(default value: Duration) -> Self {
        let seconds = value.components.seconds
        let (size, unit): (Int64, String) =
            seconds % 3600 == 0 ? (3600, "h") : seconds % 60 == 0 ? (60, "m") : (1, "s")
        var type: Self = .duration
        type.defaultText = "\(seconds / size)\(unit)"
        return type
    }
}

extension FlagType where Value == [EndpointURL] {
    static var urls: Self { urls(default: "") }

    /// The URLs are sorted.
    static func urls(default text: String) -> Self {
        Self(kind: .urls, defaultText: text) { $0.isEmpty ? [] : try? EndpointURL.list($0) }
    }
}

extension FlagType where Value == AllowedOrigins {
    static var origins: Self { Self(kind: .origins) { try? AllowedOrigins(parsing: $0) } }
}

extension FlagType where Value: RawRepresentable & Sendable, Value.RawValue == String {
    static func choice(_ cases: [Value], default value: Value) -> Self {
        Self(kind: .choice(cases.map(\.rawValue)), defaultText: value.rawValue) { text in
            cases.first { $0.rawValue == text }
        }
    }
}

extension ClosedRange where Bound == UInt64 {
    static var unlimited: Self { 0...UInt64.max }
}

extension Duration {
    /// At most 100 years, because a longer time would overflow in sums.
    init(clamping count: UInt64, times unit: Duration) {
        let countMax = UInt64(
            Duration.seconds(36_500 * 86_400).inMilliseconds / unit.inMilliseconds)
        self = unit * min(count, countMax)
    }

    var nilIfZero: Duration? { self == .zero ? nil : self }
}
