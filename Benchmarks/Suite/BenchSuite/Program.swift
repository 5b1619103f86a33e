import LoadGenerator
import TestSupport

/// Starts the programs of a benchmark, and turns their errors into advice.
enum Program {
    /// - Parameter log: the file that output and errors are appended to.
    static func start(_ words: [String], log: String) throws(BenchError) -> ChildProcess {
        do { return try Invocation(words).start(output: .file(log)) } catch {
            throw failure(error)
        }
    }

    /// Runs a program to its end and returns its output. Throws if its status is not 0.
    static func output(
        of words: [String], patience: Duration = .seconds(60)
    ) throws(BenchError) -> String {
        do { return try Invocation(words).output(within: patience) } catch { throw failure(error) }
    }

    private static func failure(_ error: ProcessError) -> BenchError {
        var advice = "It says: \(error.output.suffix(500))"
        if case .notStarted = error.code {
            advice = "Check that the program exists and can be run."
        }
        return BenchError(.program(error.words.first ?? "", reason: error.reason), advice: advice)
    }
}
