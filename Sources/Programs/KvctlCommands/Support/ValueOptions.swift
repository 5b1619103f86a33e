import ArgumentParser
import DataDirTools
import KVClient

/// The options of a command that prints whole values.
struct ValueOptions: ParsableArguments {
    @Flag(help: "Show Kubernetes objects as text, even in a pipe. Always enabled on a terminal.")
    var decode = false
    @Flag(help: "The same, with the data of Secrets.")
    var showSecrets = false

    var form: ValueDisplay {
        ValueDisplay(
            isTerminal: Console.printsToTerminal, decodes: decode, showsSecrets: showSecrets)
    }

    func print(_ value: ByteString) {
        guard let lines = form.lines(value.bytes) else {
            return Console.write(value.bytes + [UInt8(ascii: "\n")])
        }
        Console.print(lines: lines.map { Array($0.utf8) })
    }
}
