internal import ArgumentParser
internal import DataDirTools
internal import Glibc
internal import StorageIO

/// Writes results to standard output, and everything else to standard error.
enum Console {
    private static var isTerminal: Bool { isatty(STDERR_FILENO) == 1 }

    static var printsToTerminal: Bool { isatty(STDOUT_FILENO) == 1 }

    static let storage = PosixStorage()

    static func note(_ text: String) { put(Array("kvd-dump: \(text)\n".utf8), to: STDERR_FILENO) }

    static func print(_ text: String) { put(Array("\(text)\n".utf8), to: STDERR_FILENO) }

    @discardableResult
    private static func put(_ bytes: [UInt8], to descriptor: Int32) -> Output.Fate {
        bytes.withUnsafeBytes { bytes in
            var rest = bytes[...]
            while !rest.isEmpty {
                let count = write(
                    descriptor, UnsafeRawBufferPointer(rebasing: rest).baseAddress, rest.count)
                if count < 0, errno == EINTR { continue }
                if count < 0, errno == EPIPE { return .nobodyReads }
                guard count > 0 else { return .failed(count < 0 ? errno : EIO) }
                rest = rest.dropFirst(count)
            }
            return .written
        }
    }

    private static func showProgress(_ line: String) {
        // Clears the line first.
        put(Array("\r\u{1b}[K\(line)".utf8), to: STDERR_FILENO)
    }

    /// Runs a command. Exits with 1 for damage and failures, and with 2 for wrong usage.
    static func run(
        _ body: (Output, Progress) throws(DumpError) -> Bool
    ) throws {
        // `write` reports a closed pipe.
        signal(SIGPIPE, SIG_IGN)
        let output = Output { put($0, to: STDOUT_FILENO) }
        let progress = Progress(isTerminal ? { showProgress($0) } : nil)
        var status: Int32 = 0
        do throws(DumpError) {
            let isWell = try body(output, progress)
            progress.end()
            output.flush()
            status = isWell || (output.isClosed && output.failure == nil) ? 0 : 1
            if let code = output.failure {
                note(
                    "standard output: \(String(cString: strerror(code))); the output is incomplete")
                status = 1
            }
        } catch {
            progress.end()
            output.flush()
            note(error.description(for: CommandLine.arguments))
            status = error.isUsage ? 2 : 1
        }
        guard status == 0 else { throw ExitCode(status) }
    }
}
