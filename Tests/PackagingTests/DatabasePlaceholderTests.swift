import Foundation
import ProcessSupport
import Testing

/// Start scripts find `member/snap/db`, and no program takes it for data.
@Suite(.serialized, .enabled(if: ScriptedHost.isAvailable, "needs user namespaces"))
struct DatabasePlaceholderTests {
    @Test func newAndRestoredMembersHaveTheFile() throws {
        try ScriptedHost.expect(
            """
            up; test -s default.etcd/member/snap/db; etcdctl put k v; down
            up; has k v; grep 'no sign of etcd 3' log; etcdctl snapshot save s; down
            kvd-dump verify default.etcd
            etcdutl snapshot restore s --data-dir new; test -s new/member/snap/db
            up --data-dir new; has k v
            """)
    }

    @Test func anOlderClusterGetsItWithItsFirstV3Write() throws {
        try ScriptedHost.expect(
            """
            up --compatibility etcd2; down; rm default.etcd/member/mode
            snap=default.etcd/member/snap
            up; test ! -e $snap/db; etcdctl put k v
            for try in {1..600}; do ls $snap/{db,*.ksnap} &>/dev/null && break; sleep 0.1; done
            ls $snap/{db,*.ksnap}
            """)
    }

    @Test func aFailedRestoreGivesNoEmptyStore() throws {
        try ScriptedHost.expect(
            """
            up; head -c 100000 /dev/urandom | base64 | etcdctl put k; etcdctl snapshot save s; down
            if (ulimit -f 8; etcdutl snapshot restore s --data-dir new); then false; fi
            refused 'interrupted restore' kvd --data-dir new
            """)
    }

    @Test func aCopyGivesNoEmptyStore() throws {
        try ScriptedHost.expect(
            """
            up; etcdctl put k v; down; cp default.etcd/member/snap/db copy
            for words in hashkv 'snapshot status' 'snapshot restore --skip-hash-check --data-dir r'
            do refused 'holds no data' etcdutl $words copy; done
            install -D copy alone/member/snap/db
            refused 'holds no log' kvd --data-dir alone --force-new-cluster
            ETCDCTL_API=2 etcdctl backup --data-dir default.etcd --backup-dir job
            cp copy job/member/snap/db
            refused 'holds no data' kvd --data-dir job --force-new-cluster
            refused 'holds no data' etcdutl snapshot restore job --data-dir r
            """)
    }

    @Test(.enabled(if: ExternalPrograms.etcdctl != nil, "no etcdctl"))
    func etcdRefusesACopy() throws {
        try ScriptedHost.expect(
            """
            real=\(try #require(ExternalPrograms.etcdctl).path); db=default.etcd/member/snap/db
            up; etcdctl put k v; etcdctl snapshot save s; down
            refused 'invalid database' $real snapshot restore $db --skip-hash-check --data-dir bad
            $real snapshot restore s --data-dir new
            rm -r default.etcd/member/wal new/member/snap/db; cp -r new/member default.etcd
            refused 'snap/db is not' kvd
            """)
    }
}
