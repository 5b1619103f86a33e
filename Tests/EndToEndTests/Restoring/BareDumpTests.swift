import Foundation
import ProcessSupport
import TestSupport
import Testing

/// `kvd-dump wal` without a source.
@Suite struct BareDumpTests {
    @Test func itReadsTheServersDirOrTheOnlyOne() throws {
        let cluster = try KvdCluster(size: 1).started()
        cluster.killNine(0)
        func dump(after command: String) throws -> String {
            try Invocation([
                "/bin/sh", "-c", "cd \"$1\" && \(command) && \"$0\" wal 2>&1; echo \"status $?\"",
                ProcessSupport.executable("kvd-dump").path, cluster.folder.path,
            ]).output()
        }
        let only = try dump(after: "true")
        #expect(only.contains("reading m1.etcd") && only.contains("_ready"))
        #expect(try dump(after: "cp -al m1.etcd m2.etcd").contains("m1.etcd, m2.etcd.\nstatus 2"))
        #expect(try dump(after: "cp -al m1.etcd default.etcd").contains("reading default.etcd"))
        #expect(try dump(after: "export ETCD_NAME=m2").contains("reading m2.etcd"))
        #expect(try dump(after: "mkdir empty && cd empty").contains("There is no *.etcd here"))
    }
}
