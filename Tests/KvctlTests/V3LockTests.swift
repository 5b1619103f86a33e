import Foundation
import ProcessSupport
import TestSupport
import Testing

/// `etcdctl lock`, `etcdctl elect`, and `kvctl lock` on v3.
@Suite(.serialized) struct V3LockTests {
    private let cluster: KvdCluster
    private let session: KvctlSession

    init() throws { (cluster, session) = try KvctlSession.started() }

    /// Starts a command, and waits until it has printed something.
    private func holder(_ line: String, name: String = "holder") throws -> ChildProcess {
        let process = try session.start(line, name: name)
        try waitUntil("the output of \(line)") { !session.read("\(name).out").isEmpty }
        return process
    }

    private func waitForContenders(_ count: Int) throws {
        try waitUntil("\(count) contenders") {
            try session.run("etcdctl get job/ --prefix --keys-only | grep -c .").output
                == "\(count)\n"
        }
    }

    private func end(of process: ChildProcess) throws -> Int32? {
        try waitUntil("the end of a contender") { !process.isRunning }
        return process.status?.code
    }

    @Test func aCommandRunsUnderTheLockAndGivesItsCode() throws {
        try session.expect(
            #"etcdctl lock job -- sh -c 'echo ${ETCD_LOCK_KEY%/*} $ETCD_LOCK_REV; exit 7'"#,
            "job 2\n", status: 7, errors: "Error: exit status 7")
        try session.expect(
            "etcdctl lock job -- sh -c 'kill -9 $$'", "", status: 255, errors: "signal: killed")
        try session.expect("etcdctl lock job nosuch", "", status: 1, errors: "not found in $PATH")
        try session.expect("etcdctl lease list", "found 0 leases\n")
    }

    @Test(
        arguments: ["etcdctl"]
            + (ExternalPrograms.etcdctl.map { ["env ETCDCTL_API=3 \($0.path)"] } ?? []))
    func contendersTakeTurnsInOrder(_ first: String) throws {
        let holder = try holder("exec \(first) lock job")
        var waiting: [ChildProcess] = []
        for line in [
            "etcdctl lock job touch never", "kvctl lock --api 3 job touch never",
            "kvctl lock --api 3 job sh -c 'echo 1 >>order'",
            "etcdctl lock job -- sh -c 'echo 2 >>order'",
        ] {
            waiting.append(try session.start("exec " + line, name: "waiting"))
            try waitForContenders(1 + waiting.count)
        }
        try session.expect("kvctl lock --no-wait job true", "", status: 1, errors: "is held")
        for process in waiting.prefix(2) { process.send(SIGTERM) }
        #expect(try waiting.prefix(2).map(end) == [1, 128 + SIGTERM])
        try waitForContenders(3)
        #expect(session.read("order") == "")
        holder.send(SIGINT)
        #expect(try ([holder] + waiting.suffix(2)).map(end) == [0, 0, 0])
        try session.expect("cat order; test ! -e never", "1\n2\n")
    }

    @Test(arguments: [
        ("etcdctl lock --ttl 15 job", 1),
        ("kvctl lock --api 3 --ttl 15 job sh -c 'echo held; sleep 600'", 75),
    ])
    func aHolderEndsWhenItsKeyIsGone(_ line: String, _ code: Int32) throws {
        let holder = try holder("exec " + line)
        try session.expect("etcdctl del job/ --prefix", "1\n")
        #expect(try end(of: holder) == code)
    }

    @Test func aLockStaysExclusiveWhenTheChoiceOfTheAPIChanges() throws {
        try session.expect("etcdctl put k v", "OK\n")
        let holder = try holder(
            "kvctl lock job sh -c 'echo held; until [ -e go ]; do sleep .1; done'")
        try waitForContenders(1)
        try session.expect(
            "kvctl set k v --api 2; kvctl lock --no-wait job true", "", status: 1, errors: "is held"
        )
        try session.write("", to: "go")
        #expect(try end(of: holder) == 0)
        try session.expect("kvctl ls /_locks --api 2; etcdctl lease list", "found 0 leases\n")
    }

    @Test func aListenerSeesEachLeader() throws {
        let first = try holder("exec etcdctl elect job one")
        let listener = try holder("exec etcdctl elect -l job", name: "listener")
        let second = try session.start("exec etcdctl elect job two", name: "second")
        try waitForContenders(2)
        #expect(session.read("second.out") == "")
        first.send(SIGTERM)
        try waitUntil("the next leader") {
            ["listener.out", "second.out"].allSatisfy { session.read($0).hasSuffix("\ntwo\n") }
        }
        #expect(
            session.read("listener.out") == session.read("holder.out") + session.read("second.out"))
        for process in [second, listener] { process.send(SIGINT) }
        #expect(try [first, second, listener].map(end) == [0, 0, 0])
        for line in ["elect job", "elect -l job one"] {
            try session.expect("etcdctl \(line)", "", status: 128, errors: "-l")
        }
    }
}
