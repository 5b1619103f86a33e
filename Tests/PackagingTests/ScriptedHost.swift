import Foundation
import ProcessSupport
import TestSupport
import Testing

/// Runs a start script on a host of its own: its network, mounts and processes end with it.
enum ScriptedHost {
    private static let isolation = [
        "unshare", "--map-root-user", "--net", "--mount", "--pid", "--kill-child", "--mount-proc",
    ]
    static let isAvailable = Invocation(isolation + ["true"]).succeeds()

    /// `up FLAGS` starts a member on the default ports, under `$wrapper`. `refused TEXT COMMAND`
    /// expects a failure with that text.
    private static let prelude = """
        set -eEu; top=$PWD; trap 'echo "failed: $BASH_COMMAND"; tail -8 "$top/log"' ERR
        ip link set lo up; mkdir bin; touch log
        for name in etcdctl etcdutl; do ln -s "$(command -v kvctl)" bin/$name; done
        PATH=$top/bin:$PATH; export ETCDCTL_API=3 ETCDCTL_COMMAND_TIMEOUT=60s
        up() {
            : >"$top/log"
            ${wrapper:-} kvd "$@" >>"$top/log" 2>&1 & pid=$!
            until grep -q 'ready to serve' "$top/log"; do kill -0 $pid; sleep 0.05; done
        }
        down() { kill $pid; wait $pid || true; }
        has() { [ "$(etcdctl get "$1" --print-value-only)" = "$2" ]; }
        refused() {
            if timeout 60 "${@:2}" >"$top/log" 2>&1; then false; fi
            grep -q -e "$1" "$top/log"
        }

        """

    static func expect(_ script: String, _ location: SourceLocation = #_sourceLocation) throws {
        let folder = try TemporaryDirectory()
        defer { withExtendedLifetime(folder) {} }
        let programs = ProcessSupport.executable("kvd").deletingLastPathComponent().path
        let path = ProcessInfo.processInfo.environment["PATH"] ?? "/usr/bin"
        let environment = [
            "PATH": "\(programs):\(path):/usr/sbin", "project": ProcessSupport.packageFolder.path,
        ]
        let outcome = try Invocation(
            isolation + ["bash", "-c", prelude + script], environment: environment, in: folder.path
        ).run(within: .seconds(120 * Patience.factor))
        #expect(outcome.status == 0, "\(outcome.output)", sourceLocation: location)
    }
}
