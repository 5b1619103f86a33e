import Foundation
import KVClient
import ProcessSupport
import TestSupport
import Testing

@testable import KvctlCommands

/// kvctl in the hands of a person: terminal, editor, completion and shell.
@Suite(.serialized) struct TerminalTests {
    private let cluster: KvdCluster
    private let kvctl: KvctlSession

    init() throws { (cluster, kvctl) = try KvctlSession.started() }

    @Test func keysAndValuesStayText() throws {
        _ = try cluster.client(0).request(
            "PUT", "/v2/keys/t/a%1B%5B31m%0Aforged", form: "value=%1B%5B2J%C2%9B%0Aforged")
        for command in [
            "ls /t", "ls -lr", "tree -v", "find t", "watch -r /t --after 1 --once", "ls /t -o json",
            #"get "$(kvctl ls /t)x""#,
        ] {
            let shown = try kvctl.onTerminal("kvctl \(command)")
            #expect(shown.contains("forged") && !shown.contains("\nforged"), "\(command): \(shown)")
            #expect(
                !shown.unicodeScalars.contains { $0 == "\u{1b}" || $0 == "\u{9b}" }, "\(command)")
        }
        #expect(try kvctl.onTerminal(#"kvctl get "$(kvctl ls /t)""#) == "\\x1b[2J\\u{9b}\nforged\n")
        try kvctl.expect("kvctl ls /t", "/t/a\u{1b}[31m\nforged\n")
    }

    @Test(arguments: ["head -c 300000 /dev/zero | tr '\\0' x", "printf 'a\\0b'"])
    func aCommandGetsAnyValue(source: String) throws {
        try kvctl.expect(
            """
            \(source) >value; kvctl set /v <value
            kvctl watch /v --after 1 --once \
            --exec 'cmp $KVCTL_VALUE_FILE value && echo "[$KVCTL_VALUE]"'
            """, "[]\n")
    }

    @Test func anEditorThatChangesNothingWritesNothing() throws {
        try kvctl.expect("EDITOR=true kvctl edit /none; kvctl ls", "", errors: "was not made")
        try kvctl.expect(
            #"printf 'a\r\n' | kvctl set /e; EDITOR=true kvctl edit /e; kvctl get /e"#, "a\r\n\n",
            errors: "unchanged")
        let text = EditedText("a\nb")
        #expect(text.value(afterSaving: Array("\u{FEFF}a\r\nb\r\n".utf8)) == nil)
        #expect(EditedText("\u{E9}").value(afterSaving: Array("e\u{301}\n".utf8)) == "e\u{301}")
    }

    @Test func findsKeys() throws {
        try kvctl.expect(
            "kvctl set /app/web/port 80; kvctl set /app/db/Port 5432; kvctl find por",
            "/app/web/port\n")
        try kvctl.expect("kvctl find -i '/app/*/p?rt'", "/app/db/Port\n/app/web/port\n")
        try kvctl.expect("kvctl find 'w*'; kvctl find -v 543 /app/db", "/app/web/\n/app/db/Port\n")
        try kvctl.expect("kvctl find 543", "", status: 1)
    }

    @Test func bashCompletesKeysOfTheNamedCluster() throws {
        try kvctl.expect(
            "kvctl set '/app/$(touch ran)' 1; kvctl set /app/b:c 1; kvctl completion bash >script",
            "")
        func complete(_ line: String, _ word: String) -> String {
            """
            . ./script; ETCDCTL_ENDPOINTS=; COMP_LINE='\(line)'; COMP_POINT=${#COMP_LINE}
            COMP_WORDS=($COMP_LINE); COMP_CWORD=$((${#COMP_WORDS[@]} - 1))
            _kvctl_with_keys kvctl '\(word)' ''; printf '%s\\n' "${COMPREPLY[@]}"; test ! -e ran
            """
        }
        let option = "-e \(kvctl.endpoints)"
        // Completion gives up after two seconds.
        for (line, word, keys) in [
            ("kvctl \(option) get /a", "/a", "/app/\n/app/$(touch ran)\n/app/b:c\n"),
            ("kvctl rm \(option) app/b:", "", "c\n"),
        ] {
            try waitUntil("the keys for \(line)") {
                let result = try kvctl.run(complete(line, word))
                try #require(result.status == 0, "\(result)")
                return result.output == keys
            }
        }
        try kvctl.expect(complete("kvctl mirr", "mirr"), "mirror\n")
    }

    @Test func theShellKeepsItsOptionsAndNoPasswords() throws {
        try kvctl.write(
            "set /app/color green\nuser add root:secret\n"
                + "\u{1b}[1;5Dget /ap\tc\t-u root:secret\nexit\n",
            to: "typed")
        let history = "set /app/color green\nuser add root\nget /app/color -u root\n"
        let shell = "ETCDCTL_ENDPOINTS= script -qec 'kvctl -e \(kvctl.endpoints)' /dev/null <typed"
        try waitUntil("a round without a stall", within: .seconds(60)) {
            let begun = ContinuousClock.now
            let output = try kvctl.run("rm -f .kvctl_history; \(shell)").output
            let saved = kvctl.read(".kvctl_history")
            if output.contains("\r\ngreen\r\n"), saved == history { return true }
            // Completion gives up after two seconds.
            try #require(.now - begun >= .seconds(2), "\(output)\(saved)")
            return false
        }
    }

    @Test func theShellShowsNoTypedPasswordToOtherProcesses() throws {
        let look = "cat /proc/[0-9]*/cmdline >seen; env >variables"
        try kvctl.write(
            "lock -u root:typed-in-the-shell /l -- sh -c '\(look)'\nexit\n", to: "typed")
        _ = try kvctl.run("script -qec 'kvctl -e \(kvctl.endpoints)' /dev/null <typed")
        try kvctl.expect(
            "grep -aq kvctl seen && cat seen variables >all && ! grep -a 'in-the-shel[l]' all", "")
    }

    @Test(arguments: [
        ("ls --user=a:secret", "ls --user=a"), ("user passwd a secret", "user passwd a"),
        (
            "mirror --to http://a:secret@h:1 --other-user 'b:se cret'",
            "mirror --to http://h:1 --other-user b"
        ),
        ("set user 'a:b  c'", "set user 'a:b  c'"),
    ])
    func passwordsAreTakenOutOfLines(line: String, kept: String) {
        #expect(ShellHistory.withoutPasswords(line) == kept)
    }
}

/// `status` and `member remove` while members are down.
@Suite struct VerdictTests {
    @Test func theOnlyVoterStaysForItsLearner() throws {
        let (cluster, kvctl) = try KvctlSession.started(size: 1, extra: [])
        defer { withExtendedLifetime(cluster) {} }
        try #require(try kvctl.run("kvctl member add m2 http://127.0.0.1:1").status == 0)
        try kvctl.expect("kvctl member remove m1 --force", "", status: 1, errors: "only voter")
    }

    @Test func theFirstLineSaysWhetherWritesWork() throws {
        let (cluster, kvctl) = try KvctlSession.started(size: 3, extra: [])
        try waitUntil("all client URLs") {
            try !kvctl.run("kvctl status").output.contains("unstarted")
        }
        cluster.killNine(2)
        var lines: [Substring] = []
        try waitUntil("a verdict") {
            lines = try kvctl.run("kvctl status").output.split(separator: "\n")
            return lines.first
                == "Writes work, but only 2 of 3 members answer. One more failure stops them."
        }
        #expect(lines[1].hasPrefix("- m3 cannot be reached"))
        try waitUntil("the others miss it") {
            try cluster.client(0).request("GET", "/v2/status").text.contains("unreachable")
                && cluster.client(1).request("GET", "/v2/status").text.contains("unreachable")
        }
        try kvctl.expect("kvctl member remove m2", "", status: 1, errors: "--force overrides")
        // The answer is lost if m2 stops first.
        _ = try kvctl.run("kvctl member remove m2 --force")
        try waitUntil("the loss of the quorum") {
            try kvctl.run("kvctl status --timeout 2").output
                .hasPrefix("No quorum: writes fail. 1 of 2 members answers.\n")
        }
        let advice = try waitFor("the advice") {
            let output = try kvctl.run("kvctl status --timeout 2").output
            return output.contains("stop m1 and run kvctl recover") ? output : nil
        }
        #expect(!advice.contains("member remove"), "\(advice)")
        try waitUntil("the end of the leadership") {
            try cluster.client(0).request("GET", "/v2/status").text.contains("kvctl recover")
        }
        for command in ["member remove m3 --force", "get /a --api 3", "set /a 1"] {
            try waitUntil("the reason why \(command) fails") {
                let result = try kvctl.run("kvctl \(command) --timeout 1")
                try #require(result.status == 1 && result.output.isEmpty, "\(result)")
                return result.errors.contains("quorum")
            }
        }
    }
}
