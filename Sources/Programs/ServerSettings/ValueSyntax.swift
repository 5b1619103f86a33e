internal import TextFormats

/// Values with a syntax of their own. An empty one stands for the default.
enum ValueSyntax: Sendable, Equatable {
    /// One of Go's durations, or another `TimeSpan`.
    case duration
    case integer
    /// A number, or a duration.
    case retention
    case logLevel
    case logRotation
    case authToken
    case featureGates
    /// One of these words.
    case word([String])

    func check(_ text: String) throws(ValueError) {
        guard !text.isEmpty else { return }
        switch self {
        case .duration:
            guard TimeSpan.parse(text) != nil else {
                throw ValueError("parse error", advice: "Write a number and its unit, such as 10s.")
            }
        case .integer:
            guard GoValue.integer(text) != nil else {
                throw ValueError("parse error", advice: "Write a number without a unit.")
            }
        case .retention:
            guard KeySpaceSettings.time(text) != nil else {
                throw ValueError(
                    "parse error", advice: "Write a number, or a duration such as 30m.")
            }
        case .logLevel: _ = try LogSettings.level(named: text)
        case .authToken: _ = try TokenSettings(parsing: text)
        case .logRotation: _ = try LogSettings.rotation(parsing: text)
        case .featureGates: _ = try FeatureGates(parsing: text)
        case .word(let words):
            guard words.contains(text) else {
                throw ValueError(
                    "invalid value", advice: "Use one of: \(words.joined(separator: ", ")).")
            }
        }
    }

    /// The value's form in the help text.
    var placeholder: String {
        switch self {
        case .duration: "DURATION"
        case .integer: "NUMBER"
        case .retention: "NUMBER|DURATION"
        case .logLevel: "debug|info|warn|error|panic|fatal"
        case .authToken: "simple|jwt,OPTION=VALUE,…"
        case .logRotation: "JSON"
        case .featureGates: "GATE=true|false,…"
        case .word(let words): words.joined(separator: "|")
        }
    }
}
