import Foundation
package import ProcessSupport

/// The resources that a member uses at one time.
package struct Sample: Sendable {
    package var seconds: Double
    package var footprint: Footprint
    /// The data dir's size as allocated on disk.
    package var diskBytes: Int
    /// The largest snapshot file in it.
    package var snapshotBytes: Int
    /// The name of a snapshot that the member has set aside as damaged, or nil.
    package var brokenSnapshot: String?

    package init(seconds: Double, footprint: Footprint, diskBytes: Int, snapshotBytes: Int) {
        (self.seconds, self.footprint) = (seconds, footprint)
        (self.diskBytes, self.snapshotBytes) = (diskBytes, snapshotBytes)
    }

    /// Measures a running member.
    static func take(of process: Int32, dataDirectory: String, seconds: Double) throws -> Sample {
        var sample = Sample(
            seconds: seconds, footprint: try Footprint(of: process), diskBytes: 0, snapshotBytes: 0)
        let files = FileManager.default.enumerator(atPath: dataDirectory)
        while let name = files?.nextObject() as? String {
            var status = stat()
            // Files may disappear during the enumeration.
            guard lstat("\(dataDirectory)/\(name)", &status) == 0 else { continue }
            sample.diskBytes += Int(status.st_blocks) * 512
            if name.hasSuffix(".broken") { sample.brokenSnapshot = name }
            if name.hasSuffix(".ksnap") {
                sample.snapshotBytes = max(sample.snapshotBytes, Int(status.st_size))
            }
        }
        return sample
    }
}
