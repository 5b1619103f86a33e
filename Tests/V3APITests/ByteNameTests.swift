import Foundation
import ProcessSupport
import TestSupport
import Testing

/// Names and passwords that are not UTF-8, as a terminal in Latin-1 makes them.
@Suite struct ByteNameTests {
    private let cluster: KvdCluster

    init() throws {
        cluster = try KvdCluster(size: 1)
        try cluster.start(0, adding: ["--bcrypt-cost", "4", "--snapshot-count", "2"])
        try cluster.waitReady()
    }

    /// Runs a script in which `k` is kvctl, and `$url` the member.
    private func run(_ script: String) throws -> Invocation.Outcome {
        let start = """
            set -e; url=http://127.0.0.1:\(cluster.clientPorts[0])
            k() { \(ProcessSupport.executable("kvctl").path) --api 3 -e $url "$@"; }

            """
        return try Invocation(["/bin/bash", "-c", start + script]).run()
    }

    @Test func eachOpensWithItsOwnBytesOnly() throws {
        let made = try run(
            #"""
            k user add root:pw; k user add $'n\xfc:gr\xfcn'; k user add $'n\xe4:gr\xfcn'
            k role add $'r\xfc'; k role add $'r\xe4'; k role grant $'r\xfc' --write '*'
            k user grant $'n\xfc' $'r\xfc'; k user grant $'n\xe4' $'r\xe4'; k auth enable
            """#)
        try #require(made.status == 0, "\(made.output)")
        for _ in 0..<2 {
            let seen = try run(
                #"""
                for user in $'n\xfc:gr\xfcn' $'n\xfc:gr\xe4n' $'n\xe4:gr\xfcn' $'n\xf6:gr\xfcn'; do
                    k -u "$user" set a 1 2>/dev/null && echo -n 'yes ' || echo -n 'no '
                    curl -so /dev/null -w '%{http_code} ' -u "$user" $url/v3/kv/put \
                        -d '{"key":"YQ=="}'
                done
                """#)
            #expect(seen.output == "yes 200 no 401 no 403 no 401 ")
            cluster.killNine(0)
            try cluster.start(0)
            try cluster.waitReady()
        }
    }

    @Test func aNameWaitsUntilAllMembersHaveAnnouncedThatTheyTakeIt() throws {
        let other =
            #"{"peerURLs":["http://127.0.0.1:\#(try FreePorts.take(1)[0])"],"isLearner":true}"#
        try #require(
            try cluster.client(0).json("POST", "/v3/cluster/member/add", other).status == 200)
        let seen = try run(#"k user add $'a:gr\xfcn'; k user add $'n\xfc:pw'"#)
        #expect(seen.status != 0 && seen.output.contains("has not announced"), "\(seen.output)")
    }

    @Test func v2RefusesAPasswordThatJSONWouldChange() throws {
        let seen = try run(
            #"curl -s -XPUT $url/v2/auth/users/a -d $'{"user":"a","password":"gr\xfcn"}'"#)
        #expect(seen.output.contains("must be UTF-8"))
    }
}
