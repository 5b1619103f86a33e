import TestTraits
import Testing

/// A member under `ulimit -v` or `-d` refuses what does not fit, instead of crashing.
@Suite(
    .long, .serialized, .measuresMemory,
    .enabled(if: ScriptedHost.isAvailable, "needs user namespaces"))
struct AddressSpaceTests {
    /// `fill NAME BYTES` writes values until one is refused.
    private let helpers = """
        keys=localhost:2379/v2/keys
        fill() {
            { printf value=; head -c $2 /dev/zero | tr '\\0' v; } >form
            curl -s --fail-with-body --fail-early -XPUT -d @form \\
                "$keys/$1[1-99999]?noValueOnSuccess=true" | tail -1 | grep 'memory limit'
        }

        """

    /// The holes of deleted values keep their addresses, and are too small for the later ones.
    @Test(arguments: ["--as=\(400 << 20)", "--data=\(300 << 20)"])
    func aFullMemberRefusesWritesAndRestarts(limit: String) throws {
        try ScriptedHost.expect(
            helpers + """
                wrapper='prlimit \(limit)'; up --max-memory-bytes $((4 << 30))
                fill small 60000
                for first in 2 3 4; do curl -s -XDELETE "$keys/small[$first-4000:4]" >answers; done
                until curl -fs -XPUT $keys/again; do kill -0 $pid; sleep 0.1; done
                fill large 1000000
                grep 'memory limit is .* set by ulimit' log
                kill -9 $pid; wait $pid || true; up; curl -fs $keys/large1 >answers
                """)
    }

    @Test func aSoftDataLimitOfZeroIsNone() throws {
        try ScriptedHost.expect("wrapper='prlimit --data=0:'; up; etcdctl put k v; has k v")
    }

    @Test func verifyAppliesNoEntry() throws {
        try ScriptedHost.expect(
            helpers + """
                snap=default.etcd/member/snap; up --snapshot-count 20
                until ls $snap/*.ksnap; do curl -s -XPUT $keys/small; sleep 0.05; done; down
                up --max-memory-bytes $((300 << 20)) --snapshot-bytes $((1 << 30))
                fill k 1000000; down
                ls $snap/*.ksnap | wc -l | grep -x 1
                prlimit --data=$((180 << 20)) kvd-dump verify default.etcd
                """)
    }

    @Test func aDirThatDoesNotFitIsRefused() throws {
        try ScriptedHost.expect(
            helpers + """
                up --max-memory-bytes $((300 << 20)); fill k 1000000; down
                for command in kvd 'kvd --check' 'kvd-dump store default.etcd'; do
                    refused 'do not fit.*set by ulimit' prlimit --data=$((180 << 20)) $command
                done
                """)
    }
}
