internal import Cluster
internal import Metrics
internal import TextFormats

/// Makes the responses to probes, and counts their results.
struct ProbeResponder {
    private struct Results {
        var successes: UInt64 = 0
        var failures: UInt64 = 0
        var hasLastPassed = false

        mutating func add(passed: Bool) {
            if passed { successes += 1 } else { failures += 1 }
            hasLastPassed = passed
        }
    }

    var compatibility: Compatibility
    private var health = Results()
    private var checks: [Probe.Kind: [Probe.Check: Results]] = [:]

    init(_ compatibility: Compatibility) { self.compatibility = compatibility }

    /// Whether the response needs the result of a linearizable read. Without a leader it does not,
    /// because the read would outlast the timeouts of most callers.
    func needsRead(for probe: Probe, _ condition: MemberCondition) -> Bool {
        guard probe.kind == .health else {
            return probe.checks.contains(.linearizableRead) && condition.hasLeader
        }
        let isLinearizable = probe.isSerializable.map { !$0 } ?? (compatibility == .etcd3)
        return isLinearizable && condition.failure(ofHealth: probe) == nil
    }

    mutating func respond(to probe: Probe, _ condition: MemberCondition) -> Document {
        guard probe.kind == .health else { return runChecks(of: probe, condition) }
        let failure = condition.failure(ofHealth: probe)
        health.add(passed: failure == nil)
        let body = healthText(failure, isDiskStalled: condition.isDiskStalled)
        guard failure != nil else { return Document(.ok, .text, Array(body.utf8)) }
        return Document(.unavailable, .errorText, Array("\(body)\n".utf8))
    }

    /// Scripts compare these texts, spaces included.
    private func healthText(_ failure: String?, isDiskStalled: Bool) -> String {
        let (value, reason) = (failure == nil, JSONText.quoted(failure ?? ""))
        return switch compatibility {
        case .etcd3: #"{"health":"\#(value)","reason":\#(reason)}"#
        case .etcd2 where isDiskStalled && !value: #"{"health": "false", "reason": \#(reason)}"#
        case .etcd2: #"{"health": "\#(value)"}"#
        }
    }

    private mutating func runChecks(of probe: Probe, _ condition: MemberCondition) -> Document {
        var (lines, hasPassed) = ("", true)
        for check in probe.checks {
            let failure = condition.failure(of: check, in: probe.kind)
            checks[probe.kind, default: [:]][check, default: Results()].add(passed: failure == nil)
            lines += failure.map { "[-]\(check.name) failed: \($0)\n" } ?? "[+]\(check.name) ok\n"
            hasPassed = hasPassed && failure == nil
        }
        guard hasPassed else { return Document(.unavailable, .errorText, Array("\(lines)\n".utf8)) }
        return Document(.ok, .errorText, Array("\(probe.isVerbose ? lines : "")ok\n".utf8))
    }

    // MARK: - Metrics

    func write(into page: inout MetricsPage) {
        page.counter(
            "etcd_server_health_success", "Requests of /health that passed.", health.successes)
        page.counter(
            "etcd_server_health_failures", "Requests of /health that failed.", health.failures)
        let series = Probe.Kind.allCases.flatMap { kind in
            kind.checks.compactMap { check -> ([MetricsPage.Label], Results)? in
                guard let results = checks[kind]?[check] else { return nil }
                return ([("name", check.name), ("type", kind.rawValue)], results)
            }
        }
        page.family(
            "etcd_server_healthcheck", .gauge, "1 if a check of /livez or /readyz passed last.")
        for (labels, results) in series {
            page.sample(labels, UInt64(results.hasLastPassed ? 1 : 0))
        }
        page.family("etcd_server_healthchecks_total", .counter, "Results of those checks.")
        for (labels, results) in series {
            page.sample(labels + [("status", "success")], results.successes)
            page.sample(labels + [("status", "error")], results.failures)
        }
    }
}
