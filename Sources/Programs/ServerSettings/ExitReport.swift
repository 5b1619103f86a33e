/// The output and exit code of a process that does not start a server.
package struct ExitReport: Equatable, Sendable {
    package let code: Int32
    /// Printed to stdout unchanged. Empty or ending in a newline.
    package let standardOutput: String
    /// Plain lines for stderr, written before the log lines.
    package let standardErrorLines: [String]
    package let notes: [ConfigurationNote]
    /// The reported faults. Empty for help and version.
    package let faults: [ConfigurationError]

    init(code: Int32, standardOutput: String) {
        self.code = code
        self.standardOutput = standardOutput
        standardErrorLines = []
        notes = []
        faults = []
    }

    /// The first fault determines the exit code and whether the usage is printed.
    init(_ faults: [ConfigurationError], notes: [ConfigurationNote]) {
        guard let first = faults.first else {
            preconditionFailure("a report of faults has a fault")
        }
        self.faults = faults
        code = first.exitCode
        standardOutput = first.stage == .commandLine ? UsageText.usage : ""
        standardErrorLines = faults.filter { $0.stage == .commandLine }.flatMap { fault in
            [fault.text] + (fault.advice.map { ["  " + $0] } ?? [])
        }
        self.notes = notes + faults.flatMap(\.notes)
    }
}
