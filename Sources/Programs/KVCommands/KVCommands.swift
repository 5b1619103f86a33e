/// The implementation of `kvctl`. The executable only calls `KVCommands.run`.
///
///     Etcdctl/     called `etcdctl`: etcdctl 2.3.8, to the byte
///     Today/       called `kvctl`: the same commands in plain columns, and more of them
///     Console      standard output and error, exit codes
///
/// The two modes share the transport of `KVClient`, but none of their syntax or output.
package enum KVCommands {
    /// Runs the command line of this process to its end, and returns the exit code.
    package static func run(_ arguments: [CommandWord]) async -> Int32 {
        // `write` reports a closed pipe with EPIPE.
        Console.ignoreBrokenPipes()
        defer { Console.finish() }
        let program = arguments.first?.text ?? "kvctl"
        let name = program.split(separator: "/").last ?? "kvctl"
        guard name == "etcdctl" || name.hasPrefix("etcdctl-") else {
            return await Kvctl.run(arguments.dropFirst().map(\.text))
        }
        return await EtcdctlApp(program: program).run(Array(arguments.dropFirst()))
    }
}

/// A command-line argument as raw bytes, so that a value with invalid UTF-8 is stored unchanged.
package struct CommandWord: Equatable, Sendable, ExpressibleByStringLiteral {
    package let bytes: [UInt8]

    package init(bytes: [UInt8]) { self.bytes = bytes }
    package init(_ text: some StringProtocol) { bytes = Array(text.utf8) }
    package init(stringLiteral text: String) { self.init(text) }

    package var text: String { String(decoding: bytes, as: UTF8.self) }
}
