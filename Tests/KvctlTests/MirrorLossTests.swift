import Foundation
import ProcessSupport
import TestSupport
import Testing

/// A mirror neither harms its source nor drops keys at its target.
@Suite(.serialized) struct MirrorLossTests {
    private let source: KvdCluster
    private let kvctl: KvctlSession

    init() throws {
        source = try KvdCluster(size: 1).started()
        kvctl = try KvctlSession(source)
    }

    private static func etcd3() throws -> KvdCluster {
        try KvdCluster(size: 1, extra: ["--enable-v2"], executable: #require(ExternalPrograms.etcd))
            .started()
    }

    private static func url(_ cluster: KvdCluster) -> String {
        "http://127.0.0.1:\(cluster.clientPorts[0])"
    }

    private func follow(_ arguments: String) throws -> ChildProcess {
        try kvctl.start("exec kvctl mirror \(arguments)", name: "mirror") {
            kvctl.read("mirror.err").contains("following")
        }
    }

    private func isInEtcd3(_ key: String, _ target: KvdCluster) throws -> Bool {
        let body = #"{"key":"\#(Data(key.utf8).base64EncodedString())"}"#
        return try target.client(0).json("POST", "/v3/kv/range", body).json["kvs"] != nil
    }

    @Test(arguments: ["127.0.0.1", "localhost"], ["--once", "--check"])
    func oneClusterIsNotBothEnds(host: String, mode: String) throws {
        let result = try kvctl.run("kvctl mirror --from \(host):\(source.clientPorts[0]) \(mode)")
        #expect(result.status == 2 && result.errors.contains("same cluster"), "\(result.errors)")
    }

    @Test(arguments: [(2, true), (3, false)])
    func aWriteThatIsAppliedLateIsCorrected(api: Int, removes: Bool) throws {
        let target = try KvdCluster(size: 1).started()
        let (here, there) = ("kvctl --api \(api)", "kvctl --api \(api) -e \(Self.url(target))")
        try kvctl.expect("\(here) set /k 0; \(here) set /moved old", "")
        let mirror = try follow(
            "--api \(api) --from \(Self.url(source)) -e \(Self.url(target)) --timeout 2")
        defer { withExtendedLifetime(mirror) {} }
        func waitForCopy() throws {
            try waitUntil("the copy", within: .seconds(60)) {
                try kvctl.run("\(there) get /k").output == (removes ? "" : "2\n")
            }
        }
        target.members[0]?.kill(SIGSTOP)
        try kvctl.expect("\(here) set /k 1", "")
        try waitUntil("a timeout", within: .seconds(60)) {
            kvctl.read("mirror.err").contains("kvctl: ")
        }
        try kvctl.expect(removes ? "\(here) rm /k" : "\(here) set /k 2", "")
        target.members[0]?.kill(SIGCONT)
        try waitForCopy()
        try kvctl.expect("\(here) set /mark 1", "")
        try waitUntil("the mirror follows") { try kvctl.run("\(there) get /mark").status == 0 }
        // A client that has moved writes beside the late write.
        try kvctl.expect("\(there) set /moved new; \(there) set /k 1", "")
        try waitForCopy()
        try kvctl.expect("\(there) get /moved", "new\n")
    }

    /// The v2 API returns U+FFFD for each byte that is not UTF-8.
    @Test func aCopyNamesTheKeysThatItChanges() throws {
        let target = try KvdCluster(size: 1).started()
        for query in ["latin?value=%E7", "right?value=%EF%BF%BD"] {
            try #require(try source.client(0).request("PUT", "/v2/keys/\(query)").status == 201)
        }
        let mirror = "mirror --from \(Self.url(source)) -e \(Self.url(target)) --once"
        for command in ["export", mirror] {
            let notes = try kvctl.run("kvctl --api 2 \(command)").errors
            #expect(notes.contains("/latin has bytes") && !notes.contains("/right"), "\(notes)")
        }
    }

    @Test func anEditChangesNoByteThatItCannotShow() throws {
        try #require(try source.client(0).request("PUT", "/v2/keys/a?value=a%E7").status == 201)
        let result = try kvctl.run("EDITOR='sed -i s/a/b/' kvctl --api 2 edit /a")
        #expect(result.status != 0 && result.errors.contains("not UTF-8"), "\(result)")
    }

    @Test func twoClustersWithOneIDAreMirrored() throws {
        var setup = try MemberSetup("twin", in: source.folder)
        (setup.name, setup.peerURL) = ("m1", source.setups[0].peerURL)
        let (twin, own) = (try setup.start(), setup.clientURL)
        try twin.waitReady()
        let ids = try [twin.clientPort, source.clientPorts[0]].map {
            try HTTPConnection(port: $0).request("GET", "/v2/members")["x-etcd-cluster-id"]
        }
        try #require(ids[0] != nil && ids[0] == ids[1])
        let result = try kvctl.run(
            "kvctl set /a 1; kvctl mirror --from \(kvctl.endpoints) -e \(own) --once; "
                + "kvctl get /a -e \(own)")
        #expect(result.output == "1\n", "\(result.errors)\(twin.log)")
    }

    @Test func aRemovalAboveTheDirectoryLeavesTheRestOfTheTarget() throws {
        let target = try KvdCluster(size: 1).started()
        let there = "-e \(Self.url(target))"
        _ = try kvctl.run("kvctl set /a/mirrored/key 1; kvctl set /a/own 2 \(there)")
        let mirror = try follow("--from \(kvctl.endpoints) \(there) --directory /a/mirrored")
        defer { mirror.stop() }
        _ = try kvctl.run("kvctl rm -r /a")
        try waitUntil("the removal") {
            try target.client(0).request("GET", "/v2/keys/a/mirrored").status == 404
        }
        #expect(try kvctl.run("kvctl get /a/own \(there)").output == "2\n")
    }

    @Test func theScopesOwnNodeIsCopied() throws {
        let target = try KvdCluster(size: 1).started()
        let there = "-e \(Self.url(target))"
        let mirror = "kvctl mirror --from \(kvctl.endpoints) \(there) --directory /d --hidden /_k"
        try kvctl.expect(
            "kvctl set /_k 1; kvctl mkdir /d --ttl 900; \(mirror) --check", "- /d\n- /_k\n",
            status: 1)
        try kvctl.expect("\(mirror) --once && \(mirror) --check && kvctl get /_k \(there)", "1\n")
        try kvctl.expect("kvctl rm /_k; \(mirror) --once --prune", "", errors: "1 removed")
        try kvctl.expect(
            "kvctl set /_k 1; kvctl updatedir /d; \(mirror) --check", "~ /d\n- /_k\n", status: 1)
        try kvctl.expect("\(mirror) --once && \(mirror) --check", "")
    }

    @Test func aKeyReplacesADirectory() throws {
        let target = try KvdCluster(size: 1).started()
        let there = "-e \(Self.url(target))"
        try kvctl.expect(
            "kvctl set /a 1; kvctl set /a/b 2 \(there); "
                + "kvctl mirror --from \(kvctl.endpoints) \(there) --once --prune; "
                + "kvctl get /a \(there)", "1\n")
    }

    /// The removal waits behind the new directories, and the hidden scope does not.
    @Test func aLateRemovalTakesNoNewerHiddenKey() throws {
        let target = try KvdCluster(size: 1).started()
        _ = try kvctl.run("kvctl set /a/_h/k old")
        let mirror = try follow("--from \(kvctl.endpoints) -e \(Self.url(target)) --hidden /a/_h")
        defer { mirror.stop() }
        mirror.send(SIGSTOP)
        let client = try source.client(0)
        for number in 0..<200 { _ = try client.request("PUT", "/v2/keys/d\(number)?dir=true") }
        _ = try kvctl.run("kvctl rm -r /a; kvctl set /a/_h/k new; kvctl set /last new")
        mirror.send(SIGCONT)
        for key in ["last", "a/_h/k"] {
            try waitUntil(key) {
                try target.client(0).request("GET", "/v2/keys/\(key)").text.contains("new")
            }
        }
    }

    @Test func aDirectoryThatCannotBeCopiedEndsTheMirror() throws {
        let target = try KvdCluster(size: 1).started()
        let there = "-e \(Self.url(target))"
        _ = try kvctl.run("kvctl set /_hidden/key 1; kvctl set /_hidden 2 \(there)")
        let mirror = try kvctl.start(
            "exec kvctl mirror --from \(kvctl.endpoints) \(there) --hidden /_hidden", name: "mirror"
        )
        try waitUntil("the mirror's end") { !mirror.isRunning }
        #expect(mirror.status == .exited(1) && kvctl.read("mirror.err").contains("/_hidden/key"))
    }

    /// Stops the mirror until the target has lost a node that the source keeps refreshing.
    private func expectReturn(
        of path: String, _ mirror: ChildProcess, renewal: String = "refresh=true",
        isThere: () throws -> Bool,
        meanwhile: () throws -> Void = {}
    ) throws {
        func wait(for wanted: Bool) throws {
            try waitUntil("\(path) is there: \(wanted)") {
                _ = try source.client(0).request(
                    "PUT", "/v2/keys\(path)", form: "ttl=4&\(renewal)&prevExist=true")
                usleep(50_000)
                return try isThere() == wanted
            }
        }
        try wait(for: true)
        mirror.send(SIGSTOP)
        defer { mirror.send(SIGCONT) }
        try wait(for: false)
        try meanwhile()
        mirror.send(SIGCONT)
        try wait(for: true)
    }

    @Test(arguments: [(false, "refresh=true"), (true, "refresh=true"), (false, "dir=true")])
    func aDirectoryThatExpiredOnTheTargetComesBack(isMadeAgain: Bool, renewal: String) throws {
        let target = try KvdCluster(size: 1).started()
        let mirror = try follow(
            "--from \(kvctl.endpoints) -e \(Self.url(target)) --hidden /service/_h")
        defer { mirror.stop() }
        let paths = ["/v2/keys/service/address", "/v2/keys/service/_h/k"]
        try expectReturn(of: "/service", mirror, renewal: renewal) {
            // A stall can let the directory expire on the source, too.
            let client = try source.client(0)
            for path in paths where try client.request("GET", path).status == 404 {
                _ = try client.request("PUT", "/v2/keys/service", form: "dir=true&ttl=4")
                _ = try client.request("PUT", path, form: "value=1")
            }
            return try paths.allSatisfy { try target.client(0).request("GET", $0).status == 200 }
        } meanwhile: {
            guard isMadeAgain else { return }
            _ = try target.client(0).request("PUT", "/v2/keys/service/port", form: "value=1")
        }
    }

    @Test func aDirectoryThatExpiredOnTheTargetAndLostItsTTLComesBack() throws {
        let target = try KvdCluster(size: 1).started()
        let mirror = try follow("--from \(kvctl.endpoints) -e \(Self.url(target))")
        defer { mirror.stop() }
        func waitForKey() throws {
            try waitUntil("the key") {
                try target.client(0).request("GET", "/v2/keys/d/k").status == 200
            }
        }
        try kvctl.expect("kvctl mkdir /d --ttl 900; kvctl set /d/k 1", "")
        try waitForKey()
        try kvctl.expect("kvctl rm -r /d -e \(Self.url(target)); kvctl updatedir /d", "")
        try waitForKey()
    }

    @Test(.enabled(if: ExternalPrograms.etcd != nil, "no etcd on PATH"))
    func aKeyWhoseLeaseExpiredComesBack() throws {
        let target = try Self.etcd3()
        let mirror = try follow("--to \(Self.url(target))")
        defer { mirror.stop() }
        try expectReturn(of: "/session", mirror) {
            // A stall can let the key expire on the source, too.
            let form = "value=1&ttl=4&prevExist=false"
            _ = try source.client(0).request("PUT", "/v2/keys/session", form: form)
            return try isInEtcd3("/session", target)
        }
    }

    @Test(.enabled(if: ExternalPrograms.etcd != nil, "no etcd on PATH"))
    func pruningLeavesHiddenKeys() throws {
        let target = try Self.etcd3()
        let mirror = "kvctl mirror --to \(Self.url(target)) --hidden /a/_h"
        _ = try kvctl.run(
            "for k in a/_h/kept a/_h/gone a/gone; do kvctl set /$k 1; done; \(mirror) --once; "
                + "kvctl rm /a/_h/gone; kvctl rm /a/gone; \(mirror) --once --prune")
        let keys = try ["/a/_h/kept", "/a/_h/gone", "/a/gone"].filter { try isInEtcd3($0, target) }
        #expect(keys == ["/a/_h/kept"])
        #expect(try kvctl.run("\(mirror) --check").status == 0)
    }
}
