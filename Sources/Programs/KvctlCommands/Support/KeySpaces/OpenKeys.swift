import KVClient

/// The auth of one API leaves the keys of the other open.
enum OpenKeys {
    /// Says so if the other API has keys that need no password. Returns whether it has.
    ///
    /// - Parameters:
    ///   - protected: the API whose auth is on.
    ///   - option: returns the words by which the program's user names an API.
    @discardableResult
    static func note(
        beside protected: APIVersion, like configuration: KVClient.Configuration,
        as program: String, option: (APIVersion) -> String
    ) async -> Bool {
        guard let survey = try? await KeySpaceSurvey.first(like: configuration),
            await survey.isUnprotected(protected.other)
        else { return false }
        Console.note(
            "\(program): auth is on for v\(protected.rawValue) only. The keys of "
                + "v\(protected.other.rawValue) need no password. That API has users of its own: "
                + "add its root and enable its auth with \(option(protected.other)).")
        return true
    }
}
