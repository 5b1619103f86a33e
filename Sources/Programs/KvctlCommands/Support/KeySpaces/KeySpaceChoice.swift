import KVClient

/// One of the two APIs, each with keys and users of its own.
enum APIVersion: String, CaseIterable, Sendable {
    case v2 = "2"
    case v3 = "3"

    var other: APIVersion { self == .v2 ? .v3 : .v2 }
}

/// The API for a command that could use either, if the user has named none. `kvctl` and `etcdctl`
/// both follow this rule:
///
///                       v2 is off   v2 is empty   v2 has data
///     v3 is off         v2          v2            v2
///     v3 is empty       v3          v2            v2
///     v3 has data       v3          v3            v2, with a note
///
/// The version that the cluster reports does not count, because scripts for v2 also start on new
/// clusters.
struct KeySpaceChoice: Sendable {
    /// The data that a command works on.
    enum Subject: Sendable {
        /// This key or directory. The empty one stands for all keys.
        case keys(String)
        /// Users, roles and auth. An API that has some counts as one with data.
        case users
        /// The members, which the APIs share.
        case members
    }

    let api: APIVersion
    /// Whether the command passes over data of the other API.
    let isContested: Bool
    /// Whether the cluster serves both APIs.
    let hasAlternative: Bool

    /// Asks all endpoints at once, and follows the first that answers. Throws if none does.
    static func make(for subject: Subject, like configuration: KVClient.Configuration)
        async throws(KVClientError) -> KeySpaceChoice
    {
        let survey = try await KeySpaceSurvey.first(like: configuration)
        var v3 = survey.v3
        if case .users = subject, v3 == .empty, await survey.hasV3Users() { v3 = .open }
        guard v3 != .off, survey.servesV2 else {
            return Self(api: v3 == .off ? .v2 : .v3, isContested: false, hasAlternative: false)
        }
        guard v3 != .empty else { return Self(api: .v2, isContested: false, hasAlternative: true) }
        let hasV2Data =
            switch subject {
            case .keys(let key): await survey.v2(including: key).hasData
            case .users: survey.hasV2Auth ? true : await survey.v2().hasData
            case .members: await survey.v2().hasData
            }
        let isShared = if case .members = subject { true } else { false }
        return Self(
            api: hasV2Data ? .v2 : .v3, isContested: hasV2Data && !isShared, hasAlternative: true)
    }

    /// Says which API is used, if both have data.
    ///
    /// - Parameter option: returns the words by which the program's user names an API.
    func note(as program: String, option: (APIVersion) -> String) {
        guard isContested else { return }
        Console.note(
            "\(program): both APIs have data, and this command uses v\(api.rawValue). "
                + "\(option(api.other)) or \(option(api)) chooses one.")
    }
}
