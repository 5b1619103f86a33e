import KVClient
import V3Model

/// The groups `endpoint` and `alarm`, and `defrag`.
enum Endpoint3Commands {
    private static let cluster = GoFlag("cluster", usage: "queries all members of the cluster")

    static let all = [
        Etcdctl3Command(
            "endpoint health", "checks that each endpoint has a quorum and no alarm",
            flags: [cluster], health),
        Etcdctl3Command(
            "endpoint status", "prints the state of each endpoint", flags: [cluster], status),
        Etcdctl3Command(
            "endpoint hashkv", "prints the hash of each endpoint's history",
            flags: [
                cluster, GoFlag("rev", kind: .number("0"), usage: "the last revision to hash"),
            ], hash),
        Etcdctl3Command(
            "defrag", "defragments each endpoint, which kvd never needs", flags: [cluster],
            defragment),
        Etcdctl3Command("alarm list", "lists the alarms") { context in
            try show(
                try await context.cluster().read("maintenance/alarm", AlarmRequest()),
                context.output)
        },
        Etcdctl3Command("alarm disarm", "ends all alarms", disarm),
    ]

    // MARK: - Health

    private struct Health: Sendable {
        let endpoint: String
        let took: String
        /// Empty if the endpoint is healthy.
        let error: String

        var json: String {
            let failure = error.isEmpty ? "" : #","error":\#(error.asJSON)"#
            return
                #"{"endpoint":\#(endpoint.asJSON),"health":\#(error.isEmpty),"#
                + #""took":"\#(took)"\#(failure)}"#
        }
    }

    private static func health(_ context: Etcdctl3Context) async throws {
        let checks = try await context.cluster().each().map { member in Task { await check(member) }
        }
        var results: [Health] = []
        for check in checks { results.append(await check.value) }
        if context.output.format == .simple {
            for result in results {
                if result.error.isEmpty {
                    Console.print(
                        "\(result.endpoint) is healthy: successfully committed proposal: "
                            + "took = \(result.took)"
                    )
                } else {
                    Console.error(
                        "\(result.endpoint) is unhealthy: "
                            + "failed to commit proposal: \(result.error)"
                    )
                }
            }
        } else {
            try show(results, context.output)
        }
        guard results.allSatisfy(\.error.isEmpty) else { throw Etcdctl3Error("unhealthy cluster") }
    }

    private static func show(_ results: [Health], _ output: Etcdctl3Output) throws {
        let rows = results.map { [$0.endpoint, "\($0.error.isEmpty)", $0.took, $0.error] }
        let json = "[\(results.map(\.json).joined(separator: ","))]"
        try output.show(TextTable("endpoint, health, took, error", rows), json: json) { lines in
            for result in results {
                lines.add("Endpoint", quoting: result.endpoint.utf8)
                lines.add("Health", result.error.isEmpty)
                lines.add("Took", result.took)
                lines.add("Error", result.error)
                lines.endGroup()
            }
        }
    }

    /// A linearizable read needs a quorum, also if it is denied in the end.
    private static func check(_ member: Etcdctl3Cluster) async -> Health {
        let start = ContinuousClock.now
        var problem = ""
        do {
            do {
                let _: RangeResponse = try await member.read(
                    "kv/range", RangeRequest(key: Array("health".utf8)))
            } catch V3ClientError.refused(.permissionDenied) {}
            let list: AlarmResponse = try await member.read("maintenance/alarm", AlarmRequest())
            if !list.alarms.isEmpty {
                problem = "Active Alarm(s): " + list.alarms.map { $0.alarm.name + " " }.joined()
            }
        } catch {
            problem = Etcdctl3Error(error).message
        }
        return Health(
            endpoint: member.endpoints[0], took: text(ContinuousClock.now - start), error: problem)
    }

    /// Returns a time as Go prints it: `812.5µs`, `1.25ms`, `5.001s`.
    private static func text(_ time: Duration) -> String {
        let microseconds = (time / .microseconds(1)).rounded()
        if microseconds < 1e3 { return "\(Int(microseconds))µs" }
        return microseconds < 1e6 ? "\(microseconds / 1e3)ms" : "\(microseconds / 1e6)s"
    }

    // MARK: - Status

    /// Asks each endpoint, shows the answers of those that have one, and then throws if one had
    /// none.
    private static func askEach<Response: WireMessage>(
        _ context: Etcdctl3Context, _ path: String, _ request: some WireMessage,
        for subject: String,
        show: ([(endpoint: String, response: Response)]) throws -> Void
    ) async throws {
        let members = try await context.cluster().each()
        var answers: [(endpoint: String, response: Response)] = []
        for member in members {
            do { answers.append((member.endpoints[0], try await member.read(path, request))) } catch
            {
                let reason = Etcdctl3Error(error).message
                Console.error(
                    "Failed to get the \(subject) of endpoint \(member.endpoints[0]) (\(reason))")
            }
        }
        try show(answers)
        guard answers.count == members.count else { throw Exit(1) }
    }

    private static func json(
        _ answers: [(endpoint: String, response: some WireMessage)], name: String
    ) -> String {
        let objects = answers.map {
            #"{"Endpoint":\#($0.endpoint.asJSON),"\#(name)":\#($0.response.goJSON)}"#
        }
        return "[\(objects.joined(separator: ","))]"
    }

    private static func status(_ context: Etcdctl3Context) async throws {
        try await askEach(context, "maintenance/status", EmptyMessage(), for: "status") {
            (answers: [(endpoint: String, response: StatusResponse)]) in
            let titles =
                "endpoint, ID, version, db size, is leader, is learner, "
                + "raft term, raft index, raft applied index, errors"
            try context.output.show(
                TextTable(titles, answers.map(row)), json: json(answers, name: "Status")
            ) { lines in
                for (endpoint, status) in answers {
                    lines.add(status)
                    lines.add("Endpoint", quoting: endpoint.utf8)
                    lines.endGroup()
                }
            }
        }
    }

    private static func row(_ endpoint: String, _ status: StatusResponse) -> [String] {
        [
            endpoint, String(status.header.memberID, radix: 16), status.version,
            TextTable.size(status.dbSize),
            "\(status.leader == status.header.memberID)", "\(status.isLearner)",
            "\(status.raftTerm)",
            "\(status.raftIndex)", "\(status.raftAppliedIndex)",
            status.errors.joined(separator: ", "),
        ]
    }

    private static func hash(_ context: Etcdctl3Context) async throws {
        let request = HashKVRequest(revision: context.flags.integer("rev"))
        try await askEach(context, "maintenance/hashkv", request, for: "hash") {
            (answers: [(endpoint: String, response: HashKVResponse)]) in
            let table = TextTable(
                "endpoint, hash", answers.map { [$0.endpoint, "\($0.response.hash)"] })
            try context.output.show(table, json: json(answers, name: "HashKV")) { lines in
                for (endpoint, response) in answers {
                    lines.add(response.header)
                    lines.add("Endpoint", quoting: endpoint.utf8)
                    lines.add("Hash", response.hash)
                    lines.endGroup()
                }
            }
        }
    }

    private static func defragment(_ context: Etcdctl3Context) async throws {
        var hasFailed = false
        for member in try await context.cluster().each() {
            do {
                let _: HeaderResponse = try await member.write(
                    "maintenance/defragment", EmptyMessage())
                Console.print("Finished defragmenting etcd member[\(member.endpoints[0])]")
            } catch {
                Console.error(
                    "Failed to defragment etcd member[\(member.endpoints[0])] "
                        + "(\(Etcdctl3Error(error).message))"
                )
                hasFailed = true
            }
        }
        if hasFailed { throw Exit(1) }
    }

    // MARK: - Alarms

    private static func disarm(_ context: Etcdctl3Context) async throws {
        let cluster = try context.cluster()
        var list: AlarmResponse = try await cluster.read("maintenance/alarm", AlarmRequest())
        for alarm in exchange(&list.alarms, with: []) {
            let request = AlarmRequest(
                action: .deactivate, memberID: alarm.memberID, alarm: alarm.alarm)
            list.alarms +=
                (try await cluster.write("maintenance/alarm", request) as AlarmResponse).alarms
        }
        try show(list, context.output)
    }

    private static func show(_ list: AlarmResponse, _ output: Etcdctl3Output) throws {
        try output.show(list) { lines in
            for alarm in list.alarms {
                lines.add("memberID:\(alarm.memberID) alarm:\(alarm.alarm.name) ")
            }
        } fields: { lines in
            lines.add(list.header)
            for alarm in list.alarms {
                lines.add("MemberID", alarm.memberID)
                lines.add("AlarmType", alarm.alarm.name)
                lines.endGroup()
            }
        }
    }
}

extension FieldLines {
    fileprivate mutating func add(_ status: StatusResponse) {
        add(status.header)
        add("Version", quoting: status.version.utf8)
        add("DBSize", status.dbSize)
        add("Leader", status.leader)
        add("IsLearner", status.isLearner)
        add("RaftIndex", status.raftIndex)
        add("RaftTerm", status.raftTerm)
        add("RaftAppliedIndex", status.raftAppliedIndex)
        add("Errors", "[\(status.errors.joined(separator: " "))]")
    }
}
