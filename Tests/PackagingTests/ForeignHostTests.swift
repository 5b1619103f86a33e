import TestTraits
import Testing

/// kvd starts under the scripts and units that etcd starts under.
@Suite(.serialized, .enabled(if: ScriptedHost.isAvailable, "needs user namespaces"))
struct ForeignHostTests {
    @Test func aRestartIgnoresTheFlagsOfAFirstStart() throws {
        try ScriptedHost.expect(
            """
            lines=('--initial-cluster default' '--discovery none'
                '--discovery-endpoints localhost:1' --initial-advertise-peer-urls=
                '--initial-cluster default=http://localhost:2380,b= --discovery-srv localhost')
            for flags in "${lines[@]}"; do refused . kvd --check $flags; done
            up; etcdctl put k v; down
            for flags in "${lines[@]}"; do up $flags; has k v; grep 'at a restart' log; down; done
            refused 'initial cluster' kvd --initial-cluster --debug
            """)
    }

    @Test func onlyANamedPortOfEtcd2IsNeeded() throws {
        try ScriptedHost.expect(
            """
            old=http://localhost:4001
            up --name other --{listen,advertise}-client-urls=$old --listen-peer-urls ${old/4/7}
            for flag in --advertise-client-urls=$old --listen-peer-urls=$old --compatibility=etcd2
            do refused 'in use' kvd $flag; done
            up; etcdctl put k v
            etcdctl member list | grep 'default, http://localhost:2380, http://localhost:2379, f'
            """)
    }

    @Test func aFlagMayGiveAPortOfEtcd2AnotherUse() throws {
        try ScriptedHost.expect(
            """
            up --{listen,advertise}-client-urls=http://localhost:7001
            etcdctl --endpoints localhost:7001 put k v
            """)
    }

    @Test func exitCodesOfChildrenSurviveAnIgnoredSIGCHLD() throws {
        try ScriptedHost.expect(
            """
            wrapper='env --ignore-signal=CHLD'
            up --wal-archive archive --wal-archive-command "sh -c 'exit 7'"
            for tool in etcdctl kvctl; do
                $wrapper $tool lock l -- true
                code=0; $wrapper $tool lock l -- sh -c 'exit 9' || code=$?; [ $code = 9 ]
            done
            until grep 'archive-command exited' log; do sleep 0.1; done
            grep 'archive-command exited with .*7' log
            """)
    }

    /// A file of the data dir would otherwise get the number of standard error.
    @Test(arguments: [">&- 2>&-", "<&- 2>&-", "<&- >&- 2>&-"])
    func closedStandardStreamsLeaveTheDataAlone(redirections: String) throws {
        try ScriptedHost.expect(
            """
            up; etcdctl put k v; down
            kvd \(redirections) & pid=$!
            until etcdctl --dial-timeout 1s endpoint health; do kill -0 $pid; sleep 0.05; done
            has k v; down
            [ ! -s default.etcd/member/LOCK ] || ! grep etcdmain default.etcd/member/LOCK
            kvd-dump backup default.etcd --to saved \(redirections); kvd-dump verify saved
            """)
    }

    @Test func aProxyByItsDataDirNamesTheFlagsOfAMember() throws {
        try ScriptedHost.expect(
            """
            mkdir -p default.etcd/proxy
            kvd --initial-cluster m=http://localhost:1 --enable-v2=false --audit-log a 2>log &
            until grep 'proxy: listening' log; do kill -0 $!; sleep 0.05; done
            grep 'a proxy ignores --enable-v2, --audit-log' log
            """)
    }

    /// Process 1 inherits the children of a command that has ended.
    @Test func archiveCommandsLeaveNoZombiesWithProcessOne() throws {
        try ScriptedHost.expect(
            """
            wrapper='unshare --pid --fork --kill-child --mount-proc'
            printf '#!/bin/sh\\n(sleep 0.01; echo >>runs) &\\n' >send; chmod +x send; touch runs
            up --wal-archive archive --wal-archive-command ./send
            zombies() { grep -s '^State:.Z' /proc/[0-9]*/status | wc -l; }
            until (($(wc -l <runs) >= 6)); do etcdctl put k v; sleep 0.1; done
            until (($(zombies) <= 3)); do (($(wc -l <runs) < 20)); etcdctl put k v; sleep 0.1; done
            """)
    }

    @Test func signalsThatEtcdSurvivesAreIgnored() throws {
        try ScriptedHost.expect(
            """
            wrapper='env --default-signal'; up
            for name in USR1 USR2 ALRM XCPU XFSZ VTALRM PROF IO PWR RTMAX; do kill -$name $pid; done
            etcdctl put k v; has k v
            """)
    }

    @Test func aLogFileAtTheSizeLimitDoesNotEndTheMember() throws {
        try ScriptedHost.expect(
            """
            truncate -s 200M full.log
            wrapper="env --default-signal prlimit --fsize=$((200 << 20))"
            up --log-outputs full.log,stderr; etcdctl put k v; has k v
            """)
    }

    /// The restart replays the transaction from the log.
    @Test(arguments: ["--stack=\(256 << 10)"] + (isSanitized ? [] : ["--data=\(400 << 20)"]))
    func aLowLimitAllowsNestedTransactions(limit: String) throws {
        try ScriptedHost.expect(
            """
            txn='{"success":[{"request_put":{"key":"aw==","value":"dg=="}}]}'
            for _ in {1..120}; do txn='{"success":[{"request_txn":'$txn'}]}'; done
            wrapper="prlimit \(limit)"; up
            curl -fsS -d "$txn" localhost:2379/v3/kv/txn; has k v
            kill -9 $pid; wait $pid || true; up; has k v; down
            """)
    }

    /// kvctl's tasks run on threads of libdispatch.
    @Test(arguments: [true, false])
    func prioritiesAreSetOnlyIfTheFilterAllowsIt(forbids: Bool) throws {
        try ScriptedHost.expect(
            """
            clang "$project/Tests/Shims/seccomp.c" -DFORBIDS=\(forbids ? 1 : 0) -o filtered
            wrapper=./filtered; up; ./filtered etcdctl user add name:password
            ./filtered etcdctl put k v; ./filtered kvd-dump verify default.etcd; has k v
            levels=$(sed 's/.*) //' /proc/$pid/task/*/stat | cut -d' ' -f17 | sort -u | wc -l)
            ((levels \(forbids ? "==" : ">") 1))
            """)
    }

    /// The engine waits for malloc's lock while that thread frees a state.
    @Test func theThreadThatFreesStatesHasTheUsualPriority() throws {
        try ScriptedHost.expect(
            """
            up; level() { grep -h "($1)" /proc/$pid/task/*/stat | cut -d' ' -f19; }
            etcdctl put k v; [ $(level kvd-snapshot) = $(level kvd-engine) ]
            """)
    }

    /// Each line reaches the file `log` before it blocks on the pipe.
    @Test(arguments: [
        "fill; kvd $out 2>&3 & pid=$!; logged .; kill $pid; ends 0",
        """
        url=https://127.0.0.1:2379
        setsid kvd $out --auto-tls --listen-client-urls $url --advertise-client-urls $url 2>&3 &
        pid=$!; logged 'ready to serve'; fill; kill -HUP $pid; logged hangup; ends TERM
        """,
        """
        unshare --pid --fork --kill-child --mount-proc kvd $out 2>&3 &
        logged 'ready to serve'; pid=$(cat /proc/$!/task/$!/children); fill; ends TERM; wait $!
        """,
    ])
    func aBlockedLogSwallowsNoSignal(script: String) throws {
        try ScriptedHost.expect(
            """
            mkfifo pipe; exec 3<>pipe; out='--log-outputs log,stderr'
            fill() { dd if=/dev/zero of=pipe bs=1 oflag=nonblock 2>/dev/null || true; }
            logged() { until grep -q "$1" log; do sleep 0.05; done; }
            ends() { for n in {1..300}; do kill -$1 $pid || return 0; sleep 0.1; done; false; }
            \(script)
            """)
    }
}
