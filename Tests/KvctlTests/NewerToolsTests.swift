import Foundation
import ProcessSupport
import TestSupport
import Testing

/// etcdutl, and the flags of etcdctl 3.6 and 3.7.
@Suite struct NewerToolsTests {
    private let cluster: KvdCluster
    private let shell: KvctlSession

    init() throws {
        (cluster, shell) = try KvctlSession.started()
        try shell.expect("for key in a b c a; do etcdctl put $key 1; done | uniq", "OK\n")
    }

    @Test func etcdutlHashesAFileAsItsServerDoes() throws {
        try shell.expect("(etcdctl compaction 3; etcdctl snapshot save s) >/dev/null", "")
        for (asked, hashed) in [(0, 5), (4, 4)] {
            let line = try shell.run("etcdctl endpoint hashkv --rev \(asked)").output
            let hash = try #require(line.firstMatch(of: /, (\d+)/)).1
            try shell.expect(
                "etcdutl -w json hashkv s --rev \(asked)",
                #"{"hash":\#(hash),"hashRevision":\#(hashed),"compactRevision":3}"# + "\n")
        }
        try shell.expect("ETCDCTL_WRITE_OUT=json etcdutl snapshot status s | cut -d, -f2", " 5\n")
        for (line, text) in [
            ("hashkv s --rev 2", "compacted"), ("hashkv s --rev 6", "future"),
            ("hashkv empty", "empty"), ("migrate --force --data-dir d", "without a migration"),
            ("defrag --data-dir .", "no member/snap"), ("snapshot save t", "for \"etcdutl\""),
        ] { try shell.expect("touch empty; etcdutl \(line)", "", status: 1, errors: text) }
    }

    @Test func etcdutlRestoresWithASeparateLog() throws {
        let restore = "snapshot restore s --wal-dir log --initial-memory-map-size 10737418240"
        try shell.expect("etcdctl snapshot save s >&2; etcdutl --data-dir new \(restore)", "")
        try shell.expect("etcdutl --data-dir b \(restore)", "", status: 1, errors: "--wal-dir")
        try shell.expect("etcdutl defrag --data-dir new", "", errors: "unchanged")
        let setup = try MemberSetup(in: shell.folder, dataDirectory: shell.folder.path("new"))
        let member = try setup.start(adding: ["--wal-dir", shell.folder.path("log")])
        try member.waitReady()
        try shell.expect("etcdctl --endpoints \(setup.clientURL) get c --prefix", "c\n1\n")
        member.stop(SIGKILL)
    }

    @Test func flagsFilterAndLimitARange() throws {
        let get = "etcdctl get '' --prefix --keys-only"
        for (flags, keys) in [
            ("--min-mod-rev 4", "a c"), ("--max-mod-rev 3", "b"), ("--min-create-rev 3", "b c"),
            ("--max-create-rev 3", "a b"), ("--stream --max-recv-bytes 9", "a b c"),
        ] { try shell.expect("\(get) \(flags) | xargs", keys + "\n") }
        try shell.expect("\(get) --max-recv-bytes 9", "", status: 1, errors: "larger than max")
        try shell.expect("etcdctl put d 1 --max-request-bytes 5", "", status: 1, errors: "6 vs. 5")
        try shell.expect("etcdctl put d 1 --max-request-bytes 6", "OK\n")
    }

    @Test func aSerializableMemberListNeedsNoQuorum() throws {
        let url = "http://127.0.0.1:\(try FreePorts.take(1)[0])"
        try shell.expect(
            "etcdctl member add b --peer-urls \(url) >&2; "
                + "etcdctl member list --consistency s | wc -l", "2\n")
    }

    @Test func aTokenStandsForItsUser() throws {
        try shell.expect(
            "export ETCDCTL_API=3; (etcdctl user add root:p; etcdctl auth enable) >&2", "")
        let login = try cluster.client(0).json(
            "POST", "/v3/auth/authenticate", #"{"name":"root","password":"p"}"#)
        let token = try #require(login.text.firstMatch(of: /"token":"(.*?)"/)).1
        try shell.expect("etcdctl get b --auth-jwt-token \(token)", "b\n1\n")
        try shell.expect("etcdctl get b --auth-jwt-token x", "", status: 1, errors: "invalid auth")
    }

    @Test func aTLSSocketNeedsATrustedCertificateForItsName() throws {
        let authority = try TestAuthority("ca", in: shell.folder.path("ca"))
        let other = try TestAuthority("other", in: shell.folder.path("other"))
        let files = try authority.issue("server", names: "IP:127.0.0.1")
        let setup = try MemberSetup(in: shell.folder)
        let sockets = ["127.0.0.1:0", "wrong:0"].map { "unixs://\(shell.folder.path($0))" }
        let member = try setup.start(adding: [
            "--listen-client-urls", (sockets + [setup.clientURL]).joined(separator: ","),
            "--cert-file", files.certificate, "--key-file", files.key,
        ])
        try member.waitReady()
        let trust = "ETCDCTL_CACERT=\(authority.certificate)"
        try shell.expect("\(trust) etcdctl --endpoints unixs:127.0.0.1:0 put k v", "OK\n")
        try shell.expect("\(trust) etcdctl --endpoints unixs://127.0.0.1:0 get k", "k\nv\n")
        try shell.expect("\(trust) kvctl -e \(sockets[0]) get k", "v\n")
        for (socket, signer) in [(sockets[1], authority), (sockets[0], other)] {
            let outcome = try shell.run("kvctl -e \(socket) --cacert \(signer.certificate) get k")
            #expect(outcome.status != 0 && outcome.errors.contains("certificate"), "\(outcome)")
        }
        member.stop(SIGKILL)
    }
}
