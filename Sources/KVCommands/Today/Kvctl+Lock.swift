internal import ArgumentParser
internal import Foundation
internal import KVClient

extension Kvctl {
    struct Lock: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Run a command while holding a lock.",
            discussion: """
                The lock is the key /_locks/NAME. It has a TTL, which is renewed as long as the \
                command runs, so that it is free again soon after this machine is lost. The \
                command gets KVCTL_LOCK_TOKEN: a number that grows with each holder. What the \
                command writes to should refuse a lower one than it has seen. If the lock is lost \
                the command gets SIGTERM.

                Exit codes: the command's own; 1 if the lock is held and --no-wait is given; 75 if \
                it was lost.
                """)
        @OptionGroup var connection: ConnectionOptions
        @Option(help: ArgumentHelp("How long it outlives its holder.", valueName: "seconds"))
        var ttl: Int64 = 30
        @Flag(help: "Give up at once if another client holds it.")
        var noWait = false
        @Argument(help: "The name of the lock.")
        var name: String
        @Argument(parsing: .captureForPassthrough, help: "The command and its arguments.")
        var command: [String]

        func validate() throws {
            guard ttl >= 3 else { throw ValidationError("--ttl is at least 3 seconds.") }
            guard ttl <= Int32.max else {
                throw ValidationError("--ttl is at most \(Int32.max) seconds.")
            }
        }

        func run() async throws {
            let words = command.first == "--" ? Array(command.dropFirst()) : command
            guard let program = words.first else { throw Failure.usage("no command is given") }
            guard command.first == "--" || !program.hasPrefix("-") else {
                throw Failure.usage("\(program) comes too late. Put options before the name.")
            }
            // After a member that does not answer, a renewal has time for another one.
            let client = try connection.client(
                learnsMembers: true, answerTimeout: .seconds(min(ttl, 30)) / 3)
            let lock = KeyLock(client: client, name: name, ttl: .seconds(ttl))
            guard let holding = try await lock.acquire(waits: !noWait) else {
                throw Failure("\(name) is held by \(await lock.holder() ?? "another client")")
            }
            let child: ChildProcess
            do {
                child = try ChildProcess.start(
                    words,
                    adding: [
                        ("KVCTL_LOCK_TOKEN", "\(holding.token)"), ("KVCTL_LOCK_KEY", lock.key),
                    ])
            } catch {
                await lock.release()
                throw Failure("\(error)")
            }
            SignalForwarding.begin(to: child)
            let renewal = Task { () -> Bool in
                let isLost = await lock.renewUntilLost(holding)
                if isLost { child.send(SIGTERM) }
                return isLost
            }
            let status = await child.end()
            renewal.cancel()
            if await renewal.value {
                Console.error("kvctl: the lock \(name) was lost while the command ran")
                throw Exit(75)
            }
            await lock.release()
            throw Exit(status)
        }
    }
}
