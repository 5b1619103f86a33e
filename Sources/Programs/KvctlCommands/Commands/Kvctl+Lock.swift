internal import ArgumentParser
internal import CommandSupport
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
                or kvctl is killed, the command's process group gets SIGTERM, and then SIGKILL.

                Exit codes: the command's own; 1 if the lock is held and --no-wait is given; 75 if \
                it was lost.
                """)
        @OptionGroup var connection: ConnectionOptions
        @Option(help: ArgumentHelp("How long it outlives its holder.", valueName: "seconds"))
        var ttl: Int64 = 30
        @Option(help: ArgumentHelp("The time from SIGTERM to SIGKILL.", valueName: "seconds"))
        var killAfter: UInt16 = 5
        @Flag(help: "Give up at once if another client holds it.")
        var noWait = false
        @Argument(help: "The name of the lock.")
        var name: String
        @Argument(parsing: .captureForPassthrough, help: "The command and its arguments.")
        var command: [String]

        func validate() throws {
            // Such a key would be the directory of all locks, or be outside of it.
            let parts = name.split(separator: "/")
            guard parts.contains(where: { $0 != "." }), !parts.contains("..") else {
                throw ValidationError("The name of a lock must not be empty or contain /../.")
            }
            guard !connection.isV3 else {
                throw ValidationError(
                    "This lock is a key of v2, which v3 clients do not see. Add --api 2.")
            }
            guard ttl >= 3 else { throw ValidationError("--ttl is at least 3 seconds.") }
            guard ttl <= Int32.max else {
                throw ValidationError("--ttl is at most \(Int32.max) seconds.")
            }
        }

        func run() async throws {
            let words = command.first == "--" ? Array(command.dropFirst()) : command
            guard let program = words.first else { throw CommandError.usage("no command is given") }
            guard command.first == "--" || !program.hasPrefix("-") else {
                throw CommandError.usage("\(program) comes too late. Put options before the name.")
            }
            // After a member that does not answer, a renewal has time for another one.
            var connection = connection
            if let given = connection.timeout?.duration, given > .seconds(ttl) / 3 {
                connection.timeout = nil
            }
            let client = try connection.client(
                learnsMembers: true, answerTimeout: .seconds(min(ttl, 30)) / 3)
            let lock = KeyLock(client: client, name: name, ttl: .seconds(ttl))
            guard let holding = try await lock.acquire(waits: !noWait) else {
                throw CommandError("\(name) is held by \(await lock.holder() ?? "another client")")
            }
            let group: ProcessGroup
            do {
                group = try ProcessGroup.start(
                    words,
                    adding: [
                        ("KVCTL_LOCK_TOKEN", "\(holding.token)"), ("KVCTL_LOCK_KEY", lock.key),
                    ], graceSeconds: Int(killAfter))
            } catch {
                await lock.release()
                throw CommandError("\(error)")
            }
            throw Exit(await supervise(group, lock, holding))
        }

        /// Holds the lock until the command has ended, and returns the exit code.
        private func supervise(
            _ group: ProcessGroup, _ lock: KeyLock, _ holding: KeyLock.Holding
        ) async -> Int32 {
            SignalForwarding.begin(toGroup: group.id)
            let renewal = Task { () -> Bool in
                let isLost = await lock.renewUntilLost(holding)
                if isLost { await group.terminate() }
                return isLost
            }
            let status = await group.endOfLeader()
            // An interrupted command can leave children that still do its work.
            if status > 128 || SignalForwarding.wasAskedToEnd { await group.terminate() }
            renewal.cancel()
            let isLost = await renewal.value
            group.dismissGuard()
            guard !isLost else {
                Console.note("kvctl: the lock \(name) was lost while the command ran")
                return 75
            }
            await lock.release()
            return status
        }
    }
}
