import ArgumentParser
import DataDirTools
import KVClient

/// The options of a command that prints whole values.
struct ValueOptions: ParsableArguments {
    @Flag(help: "Show objects of Kubernetes as text, also in a pipe. A terminal always gets that.")
    var decode = false
    @Flag(help: "The same, with the data of Secrets.")
    var showSecrets = false

    func print(_ value: ByteString) {
        let display = ValueDisplay(
            isTerminal: Console.printsToTerminal, decodes: decode, showsSecrets: showSecrets)
        guard let lines = display.lines(value.bytes) else {
            return Console.write(value.bytes + [UInt8(ascii: "\n")])
        }
        Console.print(lines: lines.map { Array($0.utf8) })
    }
}
