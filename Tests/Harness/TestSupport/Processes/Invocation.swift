import FoundationEssentials
import Glibc

/// A program with its arguments, environment and working directory.
package struct Invocation: Sendable {
    /// The target of a child's standard input, output or errors.
    package enum Stream: Equatable, Sendable {
        case null
        /// A file to read, or to create and append to.
        case file(String)
        /// A descriptor above 2, which the caller still owns.
        case descriptor(Int32)
    }

    /// The result of a program that has ended.
    package struct Outcome: Sendable {
        /// The exit code, or 128 plus the signal that ended the program.
        package let status: Int32
        package let outputBytes: [UInt8]
        /// Empty unless the errors were kept apart from the output.
        package let errors: String

        package var output: String { String(decoding: outputBytes, as: UTF8.self) }
    }

    /// The program and its arguments. A program without a slash is looked up in this process's
    /// PATH.
    package let words: [String]
    package var environment: [String: String]
    /// nil for the working directory of this process.
    package let directory: String?
    package var outputBytesMax = 256 << 20

    /// Long enough for a test under a sanitizer. It only ends a program that hangs.
    package static let timeoutDefault = Duration.seconds(900)

    /// - Parameter environment: nil for that of this process. Any other inherits the settings of
    ///   the sanitizers.
    package init(
        _ words: [String], environment: [String: String]? = nil, in directory: String? = nil
    ) {
        (self.words, self.directory) = (words, directory)
        let own = ProcessInfo.processInfo.environment
        self.environment = environment ?? own
        for name in ["ASAN_OPTIONS", "TSAN_OPTIONS", "LD_PRELOAD"] where environment?[name] == nil {
            self.environment[name] = own[name]
        }
    }

    /// Starts the program and returns at once.
    ///
    /// - Parameter errors: nil for the same stream as `output`.
    package func start(
        input: Stream = .null, output: Stream = .null, errors: Stream? = nil
    ) throws(ProcessError) -> ChildProcess {
        try ChildProcess(self, streams: [input, output, errors ?? output])
    }

    /// Runs the program until it has ended and its output is closed.
    ///
    /// Kills its process group and throws if that takes longer than `timeout`.
    ///
    /// - Parameter separatingErrors: false to get the errors within the output, in their order.
    package func run(
        separatingErrors: Bool = false, within timeout: Duration = timeoutDefault
    ) throws(ProcessError) -> Outcome {
        let deadline = ContinuousClock.now + timeout
        guard let pipes = OutputPipes(count: separatingErrors ? 2 : 1) else {
            throw ProcessError(code: .notStarted(errno: errno), words: words)
        }
        let streams = pipes.writingEnds.map(Stream.descriptor)
        let child = try start(output: streams[0], errors: streams.last)
        let ending = pipes.drain(until: deadline, bytesMax: outputBytesMax)
        guard ending == .closed, let status = child.wait(atMost: deadline - .now) else {
            // The program may have ended while its children hold the pipes.
            child.killGroup()
            throw ProcessError(
                code: ending == .full
                    ? .outputTooLong(bytesMax: outputBytesMax) : .timedOut(timeout),
                words: words, output: String(decoding: pipes.contents.joined(), as: UTF8.self))
        }
        return Outcome(
            status: status.code, outputBytes: pipes.contents[0],
            errors: String(decoding: pipes.contents.dropFirst().joined(), as: UTF8.self))
    }

    /// Runs the program, and returns its output with its errors. Throws if its status is not 0.
    @discardableResult
    package func output(within timeout: Duration = timeoutDefault) throws(ProcessError) -> String {
        let outcome = try run(within: timeout)
        guard outcome.status == 0 else {
            throw ProcessError(
                code: .failed(status: outcome.status), words: words, output: outcome.output)
        }
        return outcome.output
    }

    /// Runs the program, and returns whether it ended with status 0.
    package func succeeds() -> Bool { (try? output()) != nil }
}
