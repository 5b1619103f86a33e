protocol TypedFlag {
    var definition: FlagDefinition { get }
}

/// A row of `FlagTable` that sets a value of the server.
struct Flag<Value>: TypedFlag, Sendable {
    let definition: FlagDefinition
    private let convert: @Sendable (String) -> Value?

    init(
        _ name: String, _ type: FlagType<Value>, _ group: FlagDefinition.Group,
        since: String = "2.0", _ meaning: String
    ) {
        definition = FlagDefinition(
            name, type.kind, default: type.defaultText, group, since: since, meaning)
        convert = type.convert
    }

    /// - Parameter text: the result of `FlagDefinition.canonical`.
    func value(of text: String) -> Value {
        guard let value = convert(text) else {
            preconditionFailure("-\(definition.name) is checked when it is set")
        }
        return value
    }
}
