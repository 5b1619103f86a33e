import Foundation
package import Testing

extension Trait where Self == ConditionTrait {
    /// Marks a test or a suite that the quick `Scripts/test` leaves out. CI runs it.
    package static var long: Self {
        .disabled(if: ProcessInfo.processInfo.environment["KVD_QUICK"] == "1", "long")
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
