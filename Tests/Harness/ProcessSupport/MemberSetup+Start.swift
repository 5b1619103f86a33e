package import Foundation
package import TestSupport

extension MemberSetup {
    /// Starts the member and returns at once.
    package func start(
        _ origin: Origin = .alone, adding flags: [String] = [],
        executable: URL = ProcessSupport.executable("kvd"), environment: [String: String] = [:]
    ) throws -> KvdProcess {
        try KvdProcess(
            executable: executable, arguments: arguments(origin) + flags, clientPort: clientPort,
            logPath: logPath, environment: environment)
    }
}
