import Glibc
import Testing

/// A start does not mistake a file that it cannot read for one that is missing.
@Suite(.serialized, .enabled(if: ScriptedHost.isAvailable, "needs user namespaces"))
struct ReadErrorTests {
    /// Returns the lines that set `$wrapper`, under which one in `period` opens of `paths` fails.
    private func failing(_ paths: String, with code: Int32, period: Int) -> String {
        """
        clang -shared -fPIC "$project/Tests/Shims/opens.c" -o opens.so -ldl
        export SHIM_PATHS='\(paths)' SHIM_ERRNO=\(code) SHIM_PERIOD=\(period)
        wrapper="env LD_PRELOAD=${LD_PRELOAD:+$LD_PRELOAD:}$top/opens.so"
        """
    }

    @Test func aDirectoryMayChangeWhileTheStartSearchesIt() throws {
        try ScriptedHost.expect(
            """
            up; etcdctl put k v; down; mkdir -p default.etcd/work/{a,b}
            \(failing("*/work", with: ENOENT, period: 2))
            up; has k v
            """)
    }

    @Test func theLogOutlastsAShortageOfKernelMemory() throws {
        try ScriptedHost.expect(
            """
            \(failing("*/wal/*.tmp", with: ENOMEM, period: 2))
            up; etcdctl put k v; has k v
            """)
    }

    /// The first call may be the one that looks for the member, and so for its access rules.
    @Test func anUnreadableLogDoesNotPassForNone() throws {
        try ScriptedHost.expect(
            """
            up; down
            \(failing("*/member/wal", with: EIO, period: 1000))
            refused 'member/wal.*EIO' $wrapper kvd --check
            """)
    }

    @Test(arguments: ["FORCED", "mark"])
    func aReadErrorEndsAForcedStart(file: String) throws {
        try ScriptedHost.expect(
            """
            up; down; up --force-new-cluster
            etcdctl member add second --learner --peer-urls http://localhost:2390; down
            \(failing("*/\(file)", with: EIO, period: 1000))
            refused '\(file).*EIO' $wrapper kvd --force-new-cluster
            wrapper=; up; etcdctl member list | grep 2390
            """)
    }

    /// The guess would be saved, and change who may connect.
    @Test(arguments: ["mode", "snap/db"]) func aReadErrorChangesNoMode(file: String) throws {
        try ScriptedHost.expect(
            """
            up; down; cp default.etcd/member/mode before
            \(failing("*/member/\(file)", with: EIO, period: 1000))
            if [ \(file) = mode ]; then up; down; else refused 'db.*EIO' $wrapper kvd; fi
            cmp before default.etcd/member/mode
            """)
    }

    @Test func aReadErrorEndsARestoreWithoutAGuess() throws {
        try ScriptedHost.expect(
            """
            up --logger zap; down
            \(failing("*default.etcd/member/mode", with: EIO, period: 1000))
            refused 'mode' $wrapper kvd-dump restore default.etcd --to new --name default \\
                --initial-cluster default=http://localhost:2380
            test ! -e new/member/mode
            """)
    }

    /// The database shows whether etcd had auth.
    @Test func damageToEtcdsDatabaseDoesNotOpenV2() throws {
        try ScriptedHost.expect(
            """
            v2() { curl -s -o /dev/null -w '%{http_code}' localhost:2379/v2/keys/k "$@"; }
            up --snapshot-count 20; [ $(v2 -XPUT -d value=v) = 201 ]
            until grep -q 'saved snapshot' log; do etcdctl put k v; done; down
            file=default.etcd/member/snap/db.imported; seq 10000 >$file
            up; has k v; [ $(v2) = 404 ]; grep 'v2 API is off.*db.imported' log; down
            up --enable-v2; [ $(v2) = 200 ]; down
            echo damaged placeholder >${file%.*}; rm $file
            for _ in 1 2; do up; [ $(v2) = 200 ]; down; done
            rm -f ${file%.*}.*; seq 10000 >${file%.*}; up; [ $(v2) = 404 ]; down
            rm -f ${file%.*}*; ln -s db.imported $file; refused 'db.imported.*ELOOP' kvd
            """)
    }
}
