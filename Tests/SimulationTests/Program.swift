import ProcessSupport
import TestSupport

/// A program of this package that runs to its end.
enum Program {
    static func run(
        _ name: String, _ arguments: [String]
    ) throws -> (status: Int32, output: String) {
        let outcome = try Invocation(built: name, arguments).run(separatingErrors: true)
        return (outcome.status, outcome.output)
    }
}
