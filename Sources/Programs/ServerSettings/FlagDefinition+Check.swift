internal import Addresses
internal import TextFormats

extension FlagDefinition {
    /// As `canonical(_:)`, after replacing address placeholders. Adds a note for each replacement.
    func canonical(
        _ text: String, _ addresses: AddressPlaceholders, _ notes: inout [ConfigurationNote]
    ) throws(ValueError) -> String {
        guard mayNameAddresses else { return try canonical(text) }
        var text = text
        for note in try addresses.replace(in: &text) where !notes.contains(note) {
            notes.append(note)
        }
        return try canonical(text)
    }

    /// Validates a value and returns the form that `Flag` converts: `true` or `false`, decimal
    /// numbers, and everything else as written.
    func canonical(_ text: String) throws(ValueError) -> String {
        switch kind {
        case .text, .ignored, .withoutEffect:
            return text
        case .boolean:
            guard let value = GoValue.bool(text) else {
                throw ValueError("parse error", advice: "Write -\(name)=true or -\(name)=false.")
            }
            return String(value)
        case .unsigned(let range):
            let number = try GoValue.unsigned(text)
            guard range.contains(number) else {
                throw ValueError(
                    "value out of range",
                    advice: "Give a number from \(range.lowerBound) to \(range.upperBound).")
            }
            return String(number)
        case .choice(let choices):
            guard choices.contains(text) else {
                throw ValueError(
                    "invalid value", advice: "Use one of: \(choices.joined(separator: ", ")).")
            }
            return text
        case .urls:
            if text.isEmpty, defaultValue.isEmpty { return text }
            do throws(EndpointURLError) { _ = try EndpointURL.list(text) } catch {
                throw ValueError(error.description, advice: error.advice)
            }
            return text
        case .origins:
            _ = try AllowedOrigins(parsing: text)
            return text
        case .tlsVersion:
            guard text.isEmpty || TLSProtocolSettings.Version(rawValue: text) != nil else {
                throw ValueError("unexpected TLS version", advice: "Use TLS1.2 or TLS1.3.")
            }
            return text
        case .cipherSuites:
            try CipherSuites.check(text)
            return text
        case .syntax(let syntax):
            try syntax.check(text)
            return text
        case .oldAddress:
            return try OldAddress(text).description
        case .withdrawn:
            throw ValueError(
                "flag \"-\(name)\" is no longer supported.",
                advice: "Name the members with -initial-cluster.")
        case .refused(let reason, let advice):
            guard text.isEmpty else { throw ValueError(reason, advice: advice) }
            return text
        }
    }
}
