import Foundation
package import Testing

extension Trait where Self == ConditionTrait {
    /// Marks a test or a suite that the quick `Scripts/test` leaves out. CI runs it.
    package static var long: Self {
        .disabled(if: ProcessInfo.processInfo.environment["KVD_QUICK"] == "1", "long")
    }
}
