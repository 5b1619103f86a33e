import ArgumentParser

/// The options of a command that shows its plan and asks before it changes anything.
struct Confirmation: ParsableArguments {
    @Flag(name: .shortAndLong, help: "Do not ask.")
    var yes = false
    @Flag(help: "Only show what would be done.")
    var dryRun = false

    /// Returns false for `--dry-run`. Throws unless the answer is yes.
    func ask(_ question: String) throws -> Bool {
        guard !dryRun, !yes else { return !dryRun }
        Console.error("\(question) [y/N] ", terminator: "")
        let answer = Console.readLine().map { String(decoding: $0, as: UTF8.self).lowercased() }
        guard answer == "y" || answer == "yes" else {
            if answer == nil { Console.error("") }
            throw CommandError("nothing is changed. Answer y, or give --yes.")
        }
        return true
    }
}
