/// Why a program did not start, or did not end well.
package struct ProcessError: Error, CustomStringConvertible {
    package enum Code: Equatable, Sendable {
        case notStarted(errno: Int32)
        case timedOut(Duration)
        case outputTooLong(bytesMax: Int)
        case failed(status: Int32)
    }

    package let code: Code
    /// The program and its arguments.
    package let words: [String]
    /// The program's output up to the error.
    package internal(set) var output = ""

    /// The description without the program and its output.
    package var reason: String {
        switch code {
        case .notStarted(let code): errnoText(code)
        case .timedOut(let timeout): "no end within \(timeout)"
        case .outputTooLong(let bytesMax): "more than \(bytesMax) bytes of output"
        case .failed(let status): "status \(status)"
        }
    }

    package var description: String {
        let problem = "\(words.joined(separator: " ")): \(reason)"
        return output.isEmpty
            ? problem : "\(problem). Its output ends with:\n\(output.suffix(4000))"
    }
}
