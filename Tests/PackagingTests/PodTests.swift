import Foundation
import ProcessSupport
import Processes
import Testing

/// Pods of the Kubernetes manifest come back as the same members, whatever their address is.
@Suite struct PodTests {
    @Test func deletedPodsComeBack() throws {
        let script = ProcessSupport.packageFolder.appending(path: "Packaging/try-pods")
        let programs = ProcessSupport.executable("kvd").deletingLastPathComponent()
        let outcome = try Invocation([script.path, programs.path]).run()
        #expect(outcome.status == 0, "\(outcome.output)")
    }
}
