import Foundation
import ProcessSupport
import TestSupport

/// A cluster of real processes that reach each other by name, through a proxy.
package final class ChaosCluster {
    let folder: TemporaryDirectory
    package private(set) var members: [ChaosMember] = []
    let proxy: PeerProxy
    let names: NameServer
    /// The volume of the first member's data dir, if it can be filled.
    let smallDisk: SmallDisk?
    private let flags: [String]
    private var membersCount = 0
    private var asksCount = 0
    private var movesCount = 0

    /// Does not start any member.
    ///
    /// Timeouts are short, to fit more faults into a minute. Members take snapshots most of the
    /// time, and compare the hashes of their stores every few hundred entries.
    package init(
        size: Int, hasSmallDisk: Bool = false,
        flags: [String] = [
            "--heartbeat-interval", "30", "--election-timeout", "300", "--snapshot-count", "500",
            "--max-snapshots", "2", "--verify-every", "300",
        ]
    ) throws {
        folder = try TemporaryDirectory()
        (proxy, names) = (try PeerProxy(), try NameServer())
        self.flags = flags
        smallDisk = hasSmallDisk ? SmallDisk.mount(in: folder) : nil
        members = try (0..<size).map { _ in try makeMember() }
    }

    /// Starts all members, and waits until they serve.
    func startAll() throws {
        for member in members { try start(member) }
        try waitUntilAllServe()
    }

    deinit {
        for member in members { member.killNine() }
        proxy.stop()
        if folder.isKept { smallDisk?.copy(to: folder.path) }
        smallDisk?.unmount()
    }

    package var upMembers: [ChaosMember] { members.filter(\.isUp) }

    private func makeMember() throws -> ChaosMember {
        membersCount += 1
        var setup = try MemberSetup("m\(membersCount)", in: folder)
        if membersCount == 1, let smallDisk { setup.dataDirectory = "\(smallDisk.path)/m1.etcd" }
        let host = "\(setup.name).test"
        try names.set(host)
        try setup.advertise(proxy, as: membersCount, host: host)
        return ChaosMember(number: membersCount, setup, host: host, environment: names.environment)
    }

    /// Starts a member for the first time, or again on its data dir.
    func start(_ member: ChaosMember) throws {
        try member.start(.new(members.map(\.setup)), flags: flags)
    }

    /// Gives a member's name a new address. Its old one refuses connections.
    func move(_ member: ChaosMember) throws {
        movesCount += 1
        let address = "127.0.1.\(movesCount % 250 + 1)"
        try proxy.move(member.number, to: address)
        try names.set(member.host, to: address)
    }

    // MARK: Asking

    /// The leader of the highest term.
    func leader() -> ChaosMember? {
        let leaders = upMembers.compactMap { member -> (ChaosMember, Double)? in
            guard
                let metrics = try? member.client(timeoutMilliseconds: 500)
                    .request("GET", "/metrics").text
            else { return nil }
            let figures = ["kvd_raft_is_leader", "kvd_raft_term"].map {
                ChaosMember.figure($0, in: metrics)
            }
            guard figures[0] == 1, let term = figures[1] else { return nil }
            return (member, term)
        }
        return leaders.max { $0.1 < $1.1 }?.0
    }

    func waitForLeader() throws -> ChaosMember { try find("a leader", leader) }

    /// Waits until every member accepts a write, and the proxy knows all ids.
    func waitUntilAllServe() throws {
        for member in members { try waitUntilServes(member) }
        try wait("the members' ids") { try learnIDs() }
    }

    func waitUntilServes(_ member: ChaosMember) throws {
        try wait("\(member.name) takes writes") {
            guard let client = try? member.client(timeoutMilliseconds: 5000),
                let answer = try? client.request("PUT", "/v2/keys/_ready", form: "value=1")
            else { return false }
            return answer.status == 200 || answer.status == 201
        }
    }

    private func learnIDs() throws -> Bool {
        guard let asked = upMembers.first,
            let answer = try? asked.client().request("GET", "/v2/members"),
            let list = answer.json["members"] as? [[String: Any]]
        else { return false }
        for entry in list {
            guard let id = entry["id"] as? String, let urls = entry["peerURLs"] as? [String],
                let member = members.first(where: { urls.contains($0.setup.peerURL) })
            else { continue }
            member.id = id
            proxy.know(id, as: member.number)
        }
        return members.allSatisfy { !$0.id.isEmpty }
    }

    /// Waits until `condition` holds. Fails if a member ends by itself.
    func wait(_ what: String, _ condition: () throws -> Bool) throws {
        _ = try find(what) { try condition() ? true : nil }
    }

    /// As `wait`, until `look` returns a value.
    func find<Value>(_ what: String, _ look: () throws -> Value?) throws -> Value {
        do {
            return try waitFor(what, within: Chaos.settlingTime) { () -> Value? in
                for member in members { try member.checkRuns() }
                return try look()
            }
        } catch let error as DeadlineExceeded {
            throw ChaosError("\(error)\n\(report)")
        }
    }

    /// The status of each member, for the report of a failure.
    private var report: String {
        members.map { member in
            let status = try? member.client().request("GET", "/v2/status").text
            return "\(member.name): \(status ?? "no answer")\n\(member.logTail)"
        }.joined(separator: "\n\n")
    }

    // MARK: Members come and go

    /// Adds a member, starts it, and returns it when it accepts writes.
    func grow() throws -> ChaosMember {
        let member = try makeMember()
        // The answer may be lost, and the change may be refused for now.
        try wait("\(member.name) is added") {
            guard let asked = nextToAsk(),
                let client = try? asked.client(timeoutMilliseconds: 8000)
            else { return false }
            if isListed(member, by: client) { return true }
            _ = try? client.json(
                "POST", "/v2/members", #"{"peerURLs":["\#(member.setup.peerURL)"]}"#)
            return false
        }
        // The new member asks the others for the member list.
        try wait("all know \(member.name)") {
            upMembers.allSatisfy { asked in
                guard let client = try? asked.client() else { return false }
                return isListed(member, by: client)
            }
        }
        members.append(member)
        try wait("the id of \(member.name)") { try learnIDs() }
        try member.start(.existing(members.map(\.setup)), flags: flags)
        return member
    }

    /// Asks the members in turn, as one may be cut off or refuse for now.
    private func nextToAsk() -> ChaosMember? {
        let up = upMembers
        asksCount += 1
        return up.isEmpty ? nil : up[asksCount % up.count]
    }

    private func isListed(_ member: ChaosMember, by client: HTTPConnection) -> Bool {
        let list = try? client.request("GET", "/v2/members").json["members"] as? [[String: Any]]
        return list?.contains {
            ($0["peerURLs"] as? [String])?.contains(member.setup.peerURL) == true
        } ?? false
    }

    /// Removes a member, running or not.
    func remove(_ member: ChaosMember) throws {
        // Later requests go to the other members, as the removed one may end at once.
        members.removeAll { $0 === member }
        try wait("\(member.name) is removed") {
            guard let asked = nextToAsk(),
                let answer = try? asked.client(timeoutMilliseconds: 8000).json(
                    "DELETE", "/v2/members/\(member.id)", "")
            else { return false }
            return answer.status == 204 || answer.status == 410
        }
        guard let process = member.process else { return }
        try wait("the removed \(member.name) ends") { !process.isRunning }
        let status = process.wait()
        guard status == 0 else {
            throw ChaosError(
                "the removed \(member.name) ended with \(status):\n\(member.logTail)")
        }
    }

    // MARK: Coming to rest

    /// Waits until all members have the same store at the same index.
    func waitUntilEqual() throws {
        try wait("all members have the same store") {
            var seen: Set<String> = []
            for member in members {
                guard let client = try? member.client(timeoutMilliseconds: 20_000),
                    let answer = try? client.request(
                        "GET", "/v2/keys/?recursive=true&sorted=true"),
                    answer.status == 200
                else { return false }
                seen.insert("\(answer["x-etcd-index"] ?? "")\n\(answer.text)")
            }
            return seen.count == 1
        }
    }
}
