import CKvd
import Glibc

/// The processors that this process can keep busy. In a container they are often far fewer than
/// the machine's cores.
package enum Processors {
    /// At least 1. The CPU affinity and the cgroup's quota are read once, at the first use.
    package static let usableCount: Int = {
        let allowed = Int(kvd_affinity_count())
        return count(
            allowed: allowed > 0 ? allowed : sysconf(Int32(_SC_NPROCESSORS_ONLN)),
            quota: ControlGroup().processorQuota())
    }()

    /// Rounds the quota down, because the kernel stops all threads of a process that has used it
    /// up.
    package static func count(allowed: Int, quota: Double?) -> Int {
        max(1, Int(min(Double(allowed), quota ?? .infinity)))
    }
}
