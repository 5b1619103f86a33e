import ClientSupport
import Foundation
import KVClient
import ProcessSupport
import StorageIO
import Synchronization
import TestSupport
import TestTraits
import Testing

/// Slips with kvctl, and failures around it, cost no data.
@Suite(.serialized) struct DataLossTests {
    private let cluster: KvdCluster
    private let kvctl: KvctlSession

    init() throws {
        cluster = try KvdCluster(size: 1, extra: KvctlSession.calm).started()
        kvctl = try KvctlSession(cluster)
        _ = try kvctl.run("kvctl set /app/color green; ln -s kvctl etcdctl")
    }

    private func color() throws -> String { try kvctl.run("kvctl get /app/color").output }

    @Test func outputThatCannotBeWrittenFailsTheCommand() throws {
        for line in [
            "kvctl export /app", "kvctl get /app/color", "kvctl ls /app", "kvctl tree",
            "kvctl member list -o json", "kvctl watch -r /app --after 1", "kvctl manual",
            "kvctl --help", "etcdctl get /app/color",
        ] {
            let result = try kvctl.run("\(line) >/dev/full")
            #expect(result.status == 1 && result.errors.contains("No space left"), "\(line)")
        }
    }

    @Test func inputThatCannotBeReadIsNotStored() throws {
        #expect(try kvctl.run("kvctl set /app/color <.").status == 1)
        #expect(try kvctl.run("kvctl import <.").status == 1)
        #expect(try color() == "green\n")
    }

    @Test func slipsChangeNoKey() throws {
        for line in ["updatedir /app/color --ttl 900", "rmdir /app/color"] {
            try kvctl.expect("kvctl \(line)", "", status: 1, errors: "is a key")
        }
        for key in ["/app/color", "user"] {
            try kvctl.expect(#"kvctl set \#(key) $'\xe9'"#, "", status: 2, errors: "not UTF-8")
        }
        try kvctl.expect("kvctl undo '' --to 1 --prune -y", "", status: 2, errors: "is empty")
        #expect(try color() == "green\n")
    }

    @Test func etcdctlRefusesAWrongFileOrName() throws {
        try kvctl.expect(
            "echo { >cut; etcdctl import --snap cut >said", "", status: 1, errors: "not a snapshot")
        try kvctl.expect(
            "kvctl backup file; etcdctl snapshot restore file --name a --initial-cluster "
                + "a=http://a:1,b=http://b:1 --initial-advertise-peer-urls http://b:1", "",
            status: 1, errors: "own name")
    }

    @Test func slipsChangeNoUser() throws {
        try kvctl.expect("kvctl user add a:1; kvctl user add a:2", "", errors: "is replaced")
        try kvctl.expect("echo 3 | kvctl user passwd b; kvctl user list | wc -l", "2\n")
        try kvctl.expect("kvctl --api 3 user add a:1", "")
        for line in ["add b:", "passwd a </dev/null"] {
            try kvctl.expect("kvctl --api 3 user \(line)", "", status: 1, errors: "is empty")
        }
    }

    @Test func aLockDoesNotWaitForADirectory() throws {
        try kvctl.expect(
            "kvctl lock a/b true; kvctl lock --no-wait a true", "", status: 1, errors: "directory")
    }

    @Test func aBackupDoesNotReplaceAPipe() throws {
        let result = try kvctl.run("mkfifo pipe; kvctl backup pipe; echo $?; test -p pipe")
        #expect(result.output == "2\n" && result.status == 0)
    }

    /// Runs `body` with the URL of a server that sends these bodies in turn, and repeats the last.
    /// Each ends with its connection, so HTTP cannot show that it is cut.
    ///
    /// - Parameter gate: a file that must exist before a body follows its head.
    private func withGateway(
        sending bodies: [[UInt8]], after gate: String = "/", _ body: (String) throws -> Void
    ) throws {
        let rest = Mutex(bodies[...])
        try withServer(body) { _, socket in
            _ = Socket.send(Array("HTTP/1.0 200 OK\r\n\r\n".utf8), to: socket)
            try? waitUntil("\(gate) exists") { access(gate, F_OK) == 0 }
            _ = Socket.send(rest.withLock { $0.popFirst() } ?? bodies.last ?? [], to: socket)
        }
    }

    /// Runs `body` with the URL of a server that takes one request on each connection.
    private func withServer(
        _ body: (String) throws -> Void, answer: @escaping @Sendable (String, Int32) -> Void
    ) throws {
        let listener = try Socket.listen()
        defer { shutdown(listener, Int32(SHUT_RDWR)) }
        Thread.detachNewThread {
            var buffer = [UInt8](repeating: 0, count: 4096)
            while case let socket = accept(listener, nil, nil), socket >= 0 {
                let count = Foundation.read(socket, &buffer, buffer.count)
                answer(String(decoding: buffer.prefix(max(count, 0)), as: UTF8.self), socket)
                Socket.endOutput(socket)
                while Foundation.read(socket, &buffer, buffer.count) > 0 {}
                close(socket)
            }
            close(listener)
        }
        try body("http://127.0.0.1:\(Socket.port(of: listener))")
    }

    /// The member has only v3 data, and refuses its first range.
    @Test(arguments: [("get k", "v\n", ""), ("watch -r k --api 3 --once", "", "no leader")])
    func aRefusedProbeNarrowsNoCommand(line: String, output: String, errors: String) throws {
        let isFirst = Atomic(true)
        let pair = #"{"key":"aw==","value":"dg==","mod_revision":"5"}"#
        try withServer { url in
            try kvctl.expect(
                "kvctl \(line) -e \(url)", output, status: errors.isEmpty ? 0 : 1, errors: errors)
        } answer: { request, socket in
            let text =
                if request.contains("kv/range"), isFirst.exchange(false, ordering: .relaxed) {
                    "503 Later\r\n\r\n" + #"{"code":14,"message":"etcdserver: no leader"}"#
                } else if request.contains("kv/range") {
                    "200 OK\r\n\r\n" + #"{"header":{"revision":"5"},"kvs":[\#(pair)]}"#
                } else if request.contains("auth/enable") {
                    "200 OK\r\n\r\n" + #"{"enabled":false}"#
                } else {
                    "404 Missing\r\n\r\n" + #"{"errorCode":100,"message":"Key not found"}"#
                }
            _ = Socket.send(Array("HTTP/1.0 \(text)".utf8), to: socket)
        }
    }

    /// Returns a backup of a single member with another format version, and valid checksums.
    private func backup(version: UInt32) throws -> [UInt8] {
        var file = try cluster.client(0).request("GET", "/v2/admin/backup").body
        func store(_ word: UInt32, at offset: Int) {
            withUnsafeBytes(of: word.littleEndian) { file[offset..<offset + 4] = Array($0)[...] }
        }
        let trailer = file.count - 40
        store(version, at: 16)
        store(CRC32C.of(Array(file[..<112])), at: 112)
        store(CRC32C.of(Array(file[..<trailer])), at: trailer + 32)
        store(CRC32C.of(Array(file[trailer..<trailer + 36])), at: trailer + 36)
        return file
    }

    @Test(arguments: [1, 99]) func aDamagedDownloadDoesNotReplaceABackup(version: UInt32) throws {
        let whole = try backup(version: version)
        var flipped = whole
        flipped[whole.count / 2] ^= 1
        let damaged = [[], Array(whole.dropLast()), flipped, Array("<html>Sign in</html>".utf8)]
        try withGateway(sending: [whole] + damaged) { url in
            try kvctl.expect("kvctl backup file -e \(url) && cp file good", "")
            for _ in damaged {
                try kvctl.expect(
                    "kvctl backup file -e \(url); echo $?; cmp file good && ls file*", "1\nfile\n",
                    errors: "not a whole backup")
            }
        }
    }

    @Test(arguments: [
        ("kvctl backup file --timeout 60 -e", "GET", "/v2/admin/backup"),
        (
            "ETCDCTL_API=3 etcdctl snapshot save file --command-timeout 60s --endpoints", "POST",
            "/v3/maintenance/snapshot"
        ),
    ])
    func aSlowRunDoesNotDamageTheBackupOfTheNext(save: String, method: String, path: String) throws
    {
        let earlier = try cluster.client(0).request(method, path).body
        try kvctl.expect("kvctl --api 3 set /later 1", "")
        try withGateway(sending: [earlier], after: kvctl.folder.path("good")) { url in
            try kvctl.expect(
                "\(save) \(url) & while [ ! -e file.part ] && kill -0 $!; do sleep 0.05; done; "
                    + "\(save) \(kvctl.endpoints) >/dev/null; cp file copy; mv copy good; "
                    + "! wait $! && cmp file good && ls file*", "file\n",
                errors: "another process has replaced or removed file.part")
        }
    }

    /// `/dev/stdout` is such a link.
    @Test func aBackupDoesNotReplaceALinkToADescriptor() throws {
        try kvctl.expect("ln -s /proc/self/fd/1 out", "")
        for command in ["kvctl backup", "ETCDCTL_API=3 etcdctl snapshot save"] {
            let result = try kvctl.run("\(command) out >saved")
            #expect(result.errors.contains("not a regular file"), "\(result)")
        }
        try kvctl.expect("test -L out", "")
    }

    /// Without a cache, rclone uploads a file as it is written. It shows the file, or reports a
    /// failure, at its `close`.
    @Test(
        .mountsTmpfs, .enabled(if: ExternalPrograms.rclone != nil, "no rclone on PATH"),
        .enabled(if: (try? PosixStorage().open("/dev/fuse", for: .updating)) != nil, "no FUSE"))
    func aBackupCanBeSavedInAMountedBucket() throws {
        let rclone = try #require(ExternalPrograms.rclone).path
        let mount = try kvctl.start("mkdir a b; exec '\(rclone)' mount a b", name: "rclone")
        defer {
            _ = try? kvctl.run("umount -l b")
            mount.send(SIGKILL)
        }
        try waitUntil("the bucket is mounted") { try kvctl.run("mountpoint b").status == 0 }
        try kvctl.expect(
            "kvctl backup b/v2 && ETCDCTL_API=3 etcdctl snapshot save b/v3 && ls a",
            "Snapshot saved at b/v3\nv2\nv3\n")

        // The bucket refuses all uploads from here on.
        try kvctl.expect("prlimit --pid \(mount.id) --fsize=0", "")
        try cluster.restart(0, adding: ["--wal-archive", kvctl.folder.path("b/archive")])
        try cluster.members[0]?.waitForLog("cannot write to the archive")
    }

    @Test func foreignJSONIsNeitherAnEmptyStoreNorADoneWrite() throws {
        try kvctl.expect("kvctl --api 3 set /kept 1", "")
        try withGateway(sending: [Array(#"{"status":"maintenance"}"#.utf8)]) { url in
            for line in [
                "mirror --from \(url) --once --prune", "set /a 1 -e \(url)",
                "role remove r -e \(url)",
            ] {
                try kvctl.expect("kvctl --api 3 \(line)", "", status: 1, errors: "not an etcd")
            }
            try kvctl.expect(
                "kvctl --api 2 auth enable -e \(url)", "", status: 1, errors: "not one of the v2")
            for line in ["endpoint status", "endpoint hashkv", "alarm disarm", "defrag"] {
                try kvctl.expect(
                    "ETCDCTL_API=3 etcdctl --endpoints \(url) \(line)", "", status: 1,
                    errors: "not an etcd")
            }
        }
        try kvctl.expect("kvctl --api 3 get /kept", "1\n")
    }

    @Test func maintenanceResponsesOfEtcdNeedNoHeader() throws {
        let bodies = ["{}", "{}\n", #"{"alarms":[{"memberID":"7","alarm":"NOSPACE"}]}"#]
        try withGateway(sending: bodies.map { Array($0.utf8) }) { url in
            let etcdctl = "ETCDCTL_API=3 etcdctl --endpoints \(url)"
            try kvctl.expect("\(etcdctl) defrag", "Finished defragmenting etcd member[\(url)]\n")
            try kvctl.expect("\(etcdctl) alarm list", "")
            try kvctl.expect("\(etcdctl) alarm list", "memberID:7 alarm:NOSPACE \n")
        }
    }

    @Test func anEmptyConditionOrNameWritesNothing() throws {
        for line in [
            "set /app/color red --if-index 0", "rm /app/color --if-index 0",
            "set /app/color red --if-value ''", "rm /app/color --if-value ''", "lock '' true",
            "lock ../app/color true", "mirror --to \(kvctl.endpoints) --directory '' --prune",
        ] {
            #expect(try kvctl.run("timeout 20 kvctl \(line)").status == 2, "\(line)")
        }
        #expect(try color() == "green\n")
    }

    @Test func theLibraryRefusesTheIndexZero() async throws {
        let client = try KVClient.patient(endpoints: [kvctl.endpoints])
        let (key, never) = ("/app/color", KVClient.Comparison.modifiedIndex(0))
        await #expect(throws: KVClientError.self) {
            try await client.compareAndSwap(key, never, to: "red")
        }
        await #expect(throws: KVClientError.self) {
            try await client.refresh(key, ttl: .seconds(9), if: never)
        }
        await #expect(throws: KVClientError.self) { try await client.delete(key, if: never) }
        #expect(try await client.value(of: key) == "green")
    }

    /// `script` gives the command a terminal, and copies its own input to it.
    @Test(arguments: ["kvctl export /app -u anna", "etcdctl -u anna get /app/color"])
    func aPromptStaysOutOfTheOutput(line: String) throws {
        let result = try kvctl.run("echo secret | script -qec '\(line) >file 2>&1' /dev/null")
        #expect(result.output.contains("Password: "))
        #expect(kvctl.read("file").contains("green") && !kvctl.read("file").contains("Password"))
    }

    @Test func anExportWithAPromptIsImported() throws {
        let line = #"printf 'Password: \n{"key":"/app/color","value":"red"}\n' | kvctl import"#
        #expect(try kvctl.run(line).status == 0)
        #expect(try color() == "red\n")
    }

    // MARK: Locks

    /// Starts a command whose grandchild ignores SIGTERM. Returns kvctl and the grandchild's id.
    private func startHolder(_ options: String) throws -> (ChildProcess, worker: String) {
        let holder = try kvctl.start(
            """
            exec kvctl lock \(options) job sh -c \
            'sh -c "trap \\"\\" TERM; echo \\$\\$; exec sleep 300" & wait'
            """, name: "holder")
        try waitUntil("the worker") { kvctl.read("holder.out").hasSuffix("\n") }
        return (holder, kvctl.read("holder.out").trimmingCharacters(in: .newlines))
    }

    /// An orphan stays a zombie in a container without an init.
    private func isRunning(_ id: String) -> Bool {
        let status = try? String(contentsOfFile: "/proc/\(id)/stat", encoding: .utf8)
        return status.map { !$0.contains(") Z ") } ?? false
    }

    @Test func aLostLockEndsTheChildrenOfItsCommand() throws {
        let (holder, worker) = try startHolder("--ttl 12")
        #expect(isRunning(worker))
        _ = try kvctl.run("kvctl rm /_locks/job")
        try waitUntil("the end of kvctl and the worker") { !holder.isRunning && !isRunning(worker) }
        #expect(holder.status == .exited(75))
    }

    @Test(arguments: [SIGKILL, SIGTERM, SIGINT])
    func theEndOfKvctlEndsTheChildrenOfItsCommand(signal: Int32) throws {
        let (holder, worker) = try startHolder("--kill-after 1")
        #expect(isRunning(worker))
        holder.send(signal)
        try waitUntil("the end of kvctl and the worker") { !holder.isRunning && !isRunning(worker) }
    }

    @Test func aLockedCommandCanReadTheTerminalAndGivesItBack() throws {
        let result = try kvctl.run(
            """
            printf 'one\\ntwo\\n' | script -qec 'kvctl lock job sh -c "read a; echo got \\$a"; \
            read b; echo then $b' /dev/null
            """)
        #expect(result.output.contains("got one") && result.output.contains("then two"))
    }

    @Test(arguments: [true, false]) func aBackupWithoutAQuorumSaysSo(servesV2: Bool) throws {
        let flags = MemberSetup.fastTiming + ["--enable-v2=\(servesV2)"]
        let (two, kvctl) = try KvctlSession.started(size: 2, extra: flags)
        let urls = two.setups.map(\.clientURL).joined(separator: ",")
        func waitForBackups(withNote: Bool) throws {
            for endpoints in [urls, two.setups[0].clientURL] {
                try waitUntil("a backup from \(endpoints), with the note: \(withNote)") {
                    let result = try kvctl.run("kvctl backup b -e \(endpoints)")
                    return result.status == 0
                        && result.errors.contains("may lack recent writes") == withNote
                }
            }
        }
        try waitForBackups(withNote: false)
        two.killNine(1)
        try waitForBackups(withNote: true)
    }
}
