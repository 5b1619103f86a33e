import Foundation
import TestSupport

/// The resources that a process uses, as counted by the kernel.
package struct Footprint: Sendable, Equatable {
    package var residentBytes = 0
    package var peakResidentBytes = 0
    package var descriptorCount = 0
    package var threadCount = 0

    package init() {}

    /// Throws if there is no such process.
    package init(of process: Int32) throws {
        residentBytes = ProcessFiles.number("VmRSS", of: process) ?? 0
        peakResidentBytes = ProcessFiles.number("VmHWM", of: process) ?? 0
        threadCount = ProcessFiles.number("Threads", of: process) ?? 0
        descriptorCount =
            try FileManager.default.contentsOfDirectory(atPath: "/proc/\(process)/fd").count
    }
}
