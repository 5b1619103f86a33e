import Glibc
import Logging
import LogOutput
import StorageIO

/// Asks whether the data dir has a file, where the answer decides on access rules or safety checks.
enum StartProbe {
    /// Ends the process on an I/O error, which may have passed when the dir is opened. Returns
    /// false for a dir that cannot be entered, which the start reports with its other faults.
    static func finds(_ probe: () throws(StorageError) -> Bool) -> Bool {
        do { return try probe() } catch {
            guard !error.isDenied else { return false }
            LogOutput.flush()
            LogSink.standardError.write("\(error)", level: .error)
            exit(1)
        }
    }
}
