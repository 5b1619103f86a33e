internal import Cluster
internal import MemberEngine
internal import Metrics
internal import Platform
internal import RaftModel

/// Shows how near the members are to their memory limits, in `/v2/status` and `/metrics`.
struct MemoryReport {
    let engine: Engine

    func problems() -> [Problem] { ownProblems() + engine.memory.fullMembers.map(problem(of:)) }

    private func ownProblems() -> [Problem] {
        guard let use = engine.memory.use else { return [] }
        guard !engine.memory.isTooSmall else {
            return [
                Problem(
                    "memory-too-small",
                    "the cluster's keys do not fit into the memory limit of "
                        + "\(use.limitBytes >> 20) MB: this member cannot catch up",
                    help: "raise this member's limit; it then catches up automatically")
            ]
        }
        guard engine.memory.level > .ample else { return [] }
        guard engine.memory.isFull else {
            return [
                Problem(
                    "little-memory", "\(use.summary): the event history is truncated",
                    help: "delete keys or raise the memory limit: at \(MemoryLevel.fullPercent) % "
                        + "of it, writes that would grow the store are refused")
            ]
        }
        let effect =
            engine.memory.level == .exhausted
            ? "only deletions and refreshes are accepted"
            : "writes that would grow the store are refused"
        let isFragmented = use.usedBytes < use.bytes(percent: MemoryLevel.fullPercent - 5)
        let restart =
            isFragmented ? ". A restart also helps, as the free memory is fragmented" : ""
        return [
            Problem(
                "memory-full", "the memory limit is reached (\(use.summary)): \(effect)",
                help: "delete keys or raise the limit; the member resumes automatically\(restart)")
        ]
    }

    private func problem(of member: MemberID) -> Problem {
        let name = engine.membership.enrolled(member)?.name ?? ""
        return Problem(
            "memory \(member)",
            "member \(name.isEmpty ? "\(member)" : name) is at its memory limit: writes that would "
                + "grow the store are refused",
            help: "delete keys, or raise that member's limit")
    }

    func write(into page: inout MetricsPage) {
        page.gauge(
            "kvd_memory_full", "1 while this member is at its memory limit.",
            UInt64(engine.memory.isFull ? 1 : 0))
        guard let use = engine.memory.use else { return }
        page.gauge(
            "kvd_memory_limit_bytes", "The memory limit, of the cgroup, a ulimit or the flag.",
            UInt64(clamping: use.limitBytes))
        page.gauge(
            "kvd_memory_used_bytes", "Memory in use. The store stops growing at 75 % of the limit.",
            UInt64(clamping: use.usedBytes))
    }
}
