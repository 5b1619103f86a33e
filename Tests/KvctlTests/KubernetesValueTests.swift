import Foundation
import ProcessSupport
import TestSupport
import Testing

/// The values in `Fixtures/kubernetes` are as kube-apiserver 1.34 has stored them.
@Suite struct KubernetesValueTests {
    @Test func objectsAreTextOnATerminalAndBytesInAPipe() throws {
        let (cluster, kvctl) = try KvctlSession.started()
        let fixtures = ProcessSupport.packageFolder.appendingPathComponent("Fixtures/kubernetes")
            .path
        try kvctl.expect(
            """
            for name in deployment secret encrypted; do
                kvctl set --api 3 /r/$name <\(fixtures)/$name.bin
            done
            head -c 70 \(fixtures)/secret.bin | kvctl set --api 3 /cut
            kvctl get /r/secret | head -c -1 | cmp - \(fixtures)/secret.bin
            kvctl get /r/deployment --decode | diff - \(fixtures)/deployment.txt
            kvctl get /cut --decode | wc -c
            """, "71\n")
        let dump = "\(ProcessSupport.executable("kvd-dump").path)"
        let dir = cluster.folder.path("m1.etcd")
        for line in [
            "kvctl get /r/secret", "kvctl history /r/secret --values",
            "kvctl watch /r/secret --after 1 --once",
            "\(dump) store \(dir) --path /r/secret --values",
        ] {
            let shown = try kvctl.onTerminal(line)
            #expect(
                shown.contains("kind: Secret") && shown.contains("  namespace: shop"), "\(shown)")
            #expect(shown.contains("password: (7 bytes") && !shown.contains("hunter2"), "\(shown)")
            #expect(!shown.contains("aHVudGVyMg"), "\(shown)")
            #expect(try kvctl.onTerminal("\(line) --show-secrets").contains("password: hunter2"))
        }
        for line in ["kvctl history /r/deployment", "\(dump) wal \(dir)"] {
            #expect(try kvctl.onTerminal(line).contains("Deployment shop/web (apps/v1)"), "\(line)")
        }
        let encrypted = try kvctl.onTerminal("kvctl get /r/encrypted")
        #expect(encrypted.hasPrefix("encrypted by Kubernetes with aescbc v1, key key1, "))
    }
}
