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

    /// The limit is that of a pretended cgroup, or the flag's on a machine without cgroups.
    @Test func theMemoryLimitOutlastsAShortageOfDescriptors() throws {
        try ScriptedHost.expect(
            #"""
            limit=$((8 << 30)) key=0 tries=0
            for point in $(findmnt -rn -t cgroup,cgroup2 -o TARGET); do
                mount -t tmpfs none $point; echo $limit >$point/memory.max
            done
            up; grep 'set by the cgroup' log || { down; up --max-memory-bytes $limit; }
            exec 3<>/dev/tcp/127.0.0.1/2379; cat <&3 >answers &
            ask() { printf '%s HTTP/1.1\r\nHost: localhost\r\n\r\n' "$1" >&3; }
            ask 'GET /version'; until [ -s answers ]; do sleep 0.1; done
            prlimit --pid $pid --nofile=3:; sleep 5
            ask 'GET /metrics'; until grep -q ^kvd_memory_full answers; do sleep 0.1; done
            # The measurements go on, too.
            until [ $(grep ^kvd_memory_used_bytes answers | sort -u | wc -l) -gt 1 ]; do
                grep -q ^kvd_memory_limit_bytes answers || [ $((++tries)) -lt 50 ]
                ask "PUT /v2/keys/$((++key))?value=$(printf %04000d 0)"
                ask 'GET /metrics'; sleep 0.1
            done
            grep "^kvd_memory_limit_bytes $limit$" answers
            """#)
    }

    @Test func writesGoOnWhileThePlaceholderLacksADescriptor() throws {
        try ScriptedHost.expect(
            """
            up --compatibility etcd2; down; rm default.etcd/member/mode
            \(failing("*/snap/db.tmp", with: EMFILE, period: 1))
            up; etcdctl put k v
            until grep 'until snap/db exists' log; do etcdctl put k v; done
            """)
    }

    @Test func theArchiveContinuesAfterAShortageOfDescriptors() throws {
        try ScriptedHost.expect(
            """
            put() {
                up --wal-archive a; etcdctl put k $1
                until kvd-dump store a --values | grep $1; do sleep 0.1; done; down
            }
            put earlier
            \(failing("*/wal/*.wal", with: EMFILE, period: 1000))
            put later; [ $(ls a | wc -l) = 1 ]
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

    @Test func anUnreadableRestoreIsNotSkipped() throws {
        try ScriptedHost.expect(
            """
            up; for n in $(seq 20); do etcdctl put k $n; done; down
            kvd-dump restore default.etcd --to new --name default \\
                --initial-cluster default=http://localhost:2380
            rm -r default.etcd; up; down; cp new/member/snap/*.ksnap default.etcd/member/snap
            \(failing("", with: EIO, period: 1))
            SHIM_PATHS="*/$(basename new/member/snap/*.ksnap)"; refused EIO $wrapper kvd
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

    /// The first opens fail in the restore's load, and later ones when it looks for the rules.
    @Test func aReadErrorCostsARestoreNoAccessRules() throws {
        try ScriptedHost.expect(
            """
            up --logger zap; down; mkdir etcd3
            tar xzf "$project/Fixtures/etcd/v3.4.23-v3-auth.tar.gz" --strip-components 1 -C etcd3
            \(failing("", with: EIO, period: 1000))
            restore() {
                rm -rf new; "${@:2}" kvd-dump restore $1 ${drop:-} --to new --name default \\
                    --initial-cluster default=http://localhost:2380
            }
            for failing in default.etcd:default.etcd etcd3:etcd3/member/snap/db; do
                restore ${failing%:*}; cp new/member/mode wanted; ends=
                for SHIM_FIRST in $(seq 0 7); do
                    export SHIM_FIRST SHIM_PATHS=${failing#*:}
                    restore ${failing%:*} $wrapper || { ends+=refused; continue; }
                    cmp wanted new/member/mode; ends+=restored
                done
                [[ $ends = *refused*restored ]]
            done
            drop=--drop-v3 SHIM_FIRST=0 SHIM_PERIOD=1
            restore etcd3 $wrapper; grep former-etcd3 new/member/mode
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
