import Foundation
import TestSupport
package import Testing

extension Trait where Self == ConditionTrait {
    /// Marks a test or a suite that the quick `Scripts/test` leaves out. CI runs it.
    package static var long: Self {
        .disabled(if: ProcessInfo.processInfo.environment["KVD_QUICK"] == "1", "long")
    }

    /// Marks a test or a suite that needs a `SmallDisk` on tmpfs.
    package static var mountsTmpfs: Self {
        .enabled(if: SmallDisk.Kind.mountable.contains(.tmpfs), "needs the right to mount")
    }

    /// Marks a test or a suite that needs a `SmallDisk` of each kind.
    package static var mountsDisks: Self {
        .enabled(
            if: SmallDisk.Kind.mountable == SmallDisk.Kind.allCases,
            "needs root, loop devices, and the drivers and tools of ext4, XFS and btrfs")
    }

    /// Marks a test or a suite that limits or measures resident memory. A sanitizer multiplies it.
    package static var measuresMemory: Self {
        .disabled(if: isSanitized, "a sanitizer's memory would count")
    }
}

package let isSanitized = ProcessInfo.processInfo.environment["KVD_SANITIZER"] != nil

/// Returns the seeds of a campaign of random input: `count`, or a fifth of them if `KVD_CAMPAIGNS`
/// is `short`, as in CI.
package func campaign(of count: UInt64) -> Range<UInt64> {
    let isShort = ProcessInfo.processInfo.environment["KVD_CAMPAIGNS"] == "short"
    return 0..<(isShort ? (count + 4) / 5 : count)
}
