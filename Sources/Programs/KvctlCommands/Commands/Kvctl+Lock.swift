import ArgumentParser
import Foundation
import KVClient

extension Kvctl {
    struct Lock: ClusterCommand {
        static let configuration = CommandConfiguration(
            abstract: "Run a command while holding a lock.",
            discussion: """
                In v2 the lock is the key /_locks/NAME, and in v3 it is the same as for etcdctl \
                lock NAME. It has a TTL, which is renewed as long as the command runs, so that it \
                is released soon after this machine is lost. The command gets KVCTL_LOCK_TOKEN: a \
                number that increases with each holder. Systems that the command writes to should \
                reject a token lower than one they have seen. If the lock is lost or kvctl is \
                killed, the command's process group gets SIGTERM, and then SIGKILL.

                Exit codes: the command's own; 1 if the lock is held and --no-wait is given; 75 if \
                it was lost.
                """)
        @OptionGroup var connection: ConnectionOptions
        @Option(
            help: ArgumentHelp(
                "How long the lock lasts after its holder fails.", valueName: "seconds"))
        var ttl: Int64 = 30
        @Option(help: ArgumentHelp("The time from SIGTERM to SIGKILL.", valueName: "seconds"))
        var killAfter: UInt16 = 5
        @Flag(help: "Fail immediately if another client holds the lock.")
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
            guard ttl >= 3 else { throw ValidationError("--ttl must be at least 3 seconds.") }
            guard ttl <= Int32.max else {
                throw ValidationError("--ttl must be at most \(Int32.max) seconds.")
            }
        }

        func run() async throws {
            let words = command.first == "--" ? Array(command.dropFirst()) : command
            guard let program = words.first else { throw CommandError.usage("no command is given") }
            guard command.first == "--" || !program.hasPrefix("-") else {
                throw CommandError.usage("\(program) is misplaced. Put options before the name.")
            }
            // After a member that does not answer, a renewal has time for another one.
            var connection = connection
            if let given = connection.timeout?.duration, given > .seconds(ttl) / 3 {
                connection.timeout = nil
            }
            let apis = try await Self.apis(&connection)
            let client = try connection.client(
                learnsMembers: true, answerTimeout: .seconds(min(ttl, 30)) / 3)
            let lock: CommandLock
            do {
                lock = try await CommandLock.acquire(
                    name, in: apis, by: client, ttl: .seconds(ttl), waits: !noWait)
            } catch {
                if let signal = Interrupts.last { throw Exit(128 + signal) }
                throw error is Contender.Expired
                    ? CommandError("the lock \(name) expired before the command began") : error
            }
            let group: ProcessGroup
            do {
                group = try ProcessGroup.start(
                    words,
                    adding: [
                        ("KVCTL_LOCK_TOKEN", "\(lock.token)"), ("KVCTL_LOCK_KEY", lock.key),
                    ], graceSeconds: Int(killAfter))
            } catch {
                await lock.release()
                throw CommandError("\(error)")
            }
            throw Exit(await supervise(group, lock))
        }

        /// Returns the APIs whose locks are needed.
        ///
        /// The choice of v3 ends with the first key of v2. So v2's lock is taken too, as long as
        /// that API is open: a later holder may wait only there.
        private static func apis(_ connection: inout ConnectionOptions) async throws
            -> Swift.Set<APIVersion>
        {
            let isGiven = connection.isAPIGiven
            try await connection.chooseAPI(for: .keys(""))
            guard connection.isV3 else { return [.v2] }
            guard !isGiven else { return [.v3] }
            let survey = try await KeySpaceSurvey.first(like: connection.anonymous)
            return await survey.isV2Readable() ? [.v2, .v3] : [.v3]
        }

        /// Holds the lock until the command has ended, and returns the exit code.
        private func supervise(_ group: ProcessGroup, _ lock: CommandLock) async -> Int32 {
            SignalForwarding.begin(toGroup: group.id)
            let renewal = Task { () -> Bool in
                let isLost = await lock.renewUntilLost()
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
