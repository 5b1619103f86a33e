package import Foundation

extension Process {
    /// Runs the process until it ends by itself. `text` is its whole output, errors included.
    package func runToEnd() throws -> (status: Int32, text: String) {
        let output = Pipe()
        standardOutput = output
        standardError = output
        try run()
        let text = String(
            decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
        waitUntilExit()
        return (terminationStatus, text)
    }
}
