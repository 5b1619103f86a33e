import KVClient

/// Runs a command line as etcdctl 2 or as etcdctl 3, if `ETCDCTL_API` does not say which.
///
/// The line decides if only one version takes it. Otherwise `KeySpaceChoice` asks the cluster.
struct DialectChoice {
    private let words: [CommandWord]
    private let v2: EtcdctlApp
    private let v3: Etcdctl3App

    /// The variables that only etcdctl 2 reads, each with the one that etcdctl 3 reads instead.
    private static let variables = [
        "ENDPOINT": "ENDPOINTS", "PEERS": "ENDPOINTS", "CA_FILE": "CACERT", "CERT_FILE": "CERT",
        "KEY_FILE": "KEY", "USERNAME": "USER",
    ]

    init(program: String, _ words: [CommandWord]) {
        self.words = words
        (v2, v3) = (EtcdctlApp(program: program, words), Etcdctl3App(words))
    }

    static func option(_ api: APIVersion) -> String { "ETCDCTL_API=\(api.rawValue)" }

    func run() async -> Int32 {
        guard v3.isKnown else {
            let code = await v2.run()
            // Scripts get etcdctl 2's help to the byte.
            if v3.topic.isEmpty, Console.isTerminal {
                Console.error("For etcdctl 3, with put and del: ETCDCTL_API=3 etcdctl help")
            }
            return code
        }
        guard let command = v3.command else {
            return await v2.knows(v3.topic) || v2.context != nil ? v2.run() : v3.run()
        }
        guard let context = v2.context else {
            // If neither version takes a command that both have, etcdctl 2 explains.
            guard v3.isValid || !v2.knows(v3.typedPath) else { return await v2.run() }
            return await runV3(command)
        }
        guard v3.isComplete, !context.own.bool("help"), !Self.hasVariablesOfV2 else {
            return await v2.run()
        }
        // etcdctl 2 cannot call these endpoints, and would look up another cluster's records.
        if v3.hasOnlyOwnEndpoints || ["DISCOVERY_SRV", "DISCOVERY_SRV_NAME"].allSatisfy(Self.isSet)
        {
            return await runV3(command)
        }
        return await runShared(command, context)
    }

    private static func isSet(_ name: String) -> Bool {
        Environment.value(of: "ETCDCTL_" + name) != nil
    }

    /// Whether etcdctl 3 would miss a setting. Such a variable counts as a flag of etcdctl 2.
    private static var hasVariablesOfV2: Bool {
        variables.contains { isSet($0.key) && !isSet($0.value) }
    }

    private func runShared(_ command: Etcdctl3Command, _ context: EtcdctlContext) async -> Int32 {
        let subject: KeySpaceChoice.Subject =
            switch command.path[0] {
            case "member": .members
            case "user", "role", "auth": .users
            default: .keys(context.arguments.first?.text ?? "")
            }
        guard let configuration = context.surveyConfiguration,
            let choice = try? await KeySpaceChoice.make(for: subject, like: configuration)
        else {
            // The certificates in etcdctl 3's variables may be what the connection lacks.
            let isOfV3 = ["CACERT", "CERT", "INSECURE_SKIP_TLS_VERIFY"].contains(where: Self.isSet)
            return await isOfV3 ? runV3(command) : v2.run()
        }
        choice.note(as: "etcdctl", option: Self.option)
        guard choice.api == .v2 else { return await runV3(command) }
        guard command.path == ["watch"], choice.hasAlternative, !choice.isContested,
            let key = context.arguments.first
        else { return await v2.run() }
        return await watch(key, configuration)
    }

    /// Runs the line as etcdctl 3. Says so if an earlier line, which both versions take, may have
    /// given v2 the users that this one counts on.
    private func runV3(_ command: Etcdctl3Command) async -> Int32 {
        let code = await v3.run()
        let isAboutUsers = ["user", "role", "auth"].contains(command.path[0])
        guard isAboutUsers ? code == 1 : code == 0,
            let configuration = v3.surveyConfiguration, isAboutUsers || v3.hasUser,
            let survey = try? await KeySpaceSurvey.first(like: configuration),
            survey.v3 != .protected, isAboutUsers ? await survey.hasV2Users() : survey.hasV2Auth
        else { return code }
        Console.note(
            "etcdctl: this command uses v3, which has users of its own and no auth. v2 has "
                + "\(survey.hasV2Auth ? "auth" : "users"). Set \(Self.option(.v3)) to add users to "
                + "v3 and to enable its auth.")
        return code
    }

    /// A watch of an empty cluster begins on v2, and moves to v3 if the key's first write is there.
    private func watch(_ key: CommandWord, _ configuration: KVClient.Configuration) async -> Int32 {
        await withTaskGroup(of: Int32?.self) { group in
            let first = Task { await v2.run() }
            group.addTask {
                let code = await first.value
                return first.isCancelled ? nil : code
            }
            group.addTask {
                guard let revision = await Self.firstWriteOfV3(to: key, configuration) else {
                    return nil
                }
                first.cancel()
                return await Etcdctl3App([CommandWord("--rev=\(revision)")] + words).run()
            }
            defer { group.cancelAll() }
            for await case let code? in group { return code }
            return 1
        }
    }

    /// Waits for a write of this v3 key, and returns its revision; nil if v2 has keys.
    private static func firstWriteOfV3(to key: CommandWord, _ configuration: KVClient.Configuration)
        async -> Int64?
    {
        func hasV2Keys() async -> Bool {
            let survey = try? await KeySpaceSurvey.first(like: configuration)
            return await survey?.v2(including: key.text).hasData ?? true
        }
        guard await !hasV2Keys(), let client = try? KVClient(configuration) else { return nil }
        var events = client.v3.watch(.key(.init(key.bytes)), after: 1).makeAsyncIterator()
        guard case .changes(let changes)? = try? await events.next(), await !hasV2Keys() else {
            return nil
        }
        return changes.first?.revision
    }
}
