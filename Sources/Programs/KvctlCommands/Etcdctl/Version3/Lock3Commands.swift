import Glibc
import KVClient
import V3Model

/// `lock` and `elect`. They wait in the same queues as etcd's own clients.
enum Lock3Commands {
    static let all = [
        Etcdctl3Command(
            "lock NAME [COMMAND...]", "holds a lock until it is interrupted, or while COMMAND runs",
            flags: [
                GoFlag(
                    "ttl", kind: .number("10"),
                    usage: "the seconds that the lock lasts after its holder fails")
            ], lock),
        Etcdctl3Command(
            "elect NAME [PROPOSAL]", "campaigns in an election, and leads until it is interrupted",
            flags: [GoFlag("listen", "l", usage: "prints each leader instead")], elect),
    ]

    /// The TTL of a session in etcd's Go client.
    private static let defaultTTL = Duration.seconds(60)

    private static func lock(_ context: Etcdctl3Context) async throws {
        let (seconds, program) = (context.flags.integer("ttl"), context.arguments.dropFirst())
        try await hold(context, value: [], ttl: seconds > 0 ? .seconds(seconds) : defaultTTL) {
            contender, own in
            guard program.isEmpty else { return try await run(program.map(\.text), contender, own) }
            try show(own, context.output)
            if await contender.waitForLoss() { throw Contender.Expired() }
        }
    }

    private static func elect(_ context: Etcdctl3Context) async throws {
        guard let proposal = context.arguments.dropFirst().first else {
            guard context.flags.bool("listen") else {
                throw Etcdctl3Error.usage("no proposal argument but -l not set")
            }
            return try await listen(context)
        }
        guard !context.flags.bool("listen") else {
            throw Etcdctl3Error.usage("proposal given but -l is set")
        }
        try await hold(context, value: proposal.bytes, ttl: defaultTTL) { contender, own in
            try show(own, context.output)
            if await contender.waitForLoss() { throw Etcdctl3Error("elect: session expired") }
        }
    }

    private static func listen(_ context: Etcdctl3Context) async throws {
        let cluster = try context.cluster()
        let queue = LeaseQueue(cluster.client, name: context.arguments[0].bytes)
        try await Interrupts.cancelling {
            do {
                try await cluster.patiently {
                    try await queue.observe {
                        try show(RangeResponse(header: $0.header, kvs: $0.kvs), context.output)
                    }
                }
            } catch  where Task.isCancelled {}
        }
    }

    /// Waits for the first place in the queue, and runs `body` with the read of its key. An
    /// interrupt cancels `body`.
    private static func hold(
        _ context: Etcdctl3Context, value: [UInt8], ttl: Duration,
        _ body: @escaping @Sendable (Contender, RangeResponse) async throws -> Void
    ) async throws {
        let cluster = try context.cluster()
        let queue = LeaseQueue(cluster.client, name: context.arguments[0].bytes)
        try await Interrupts.cancelling {
            var contender: Contender?
            do {
                let entered = try await cluster.patiently {
                    try await Contender(in: queue, value: value, ttl: ttl)
                }
                contender = entered
                try await body(entered, entered.waitForTurn())
            } catch {
                await contender?.leave()
                throw Task.isCancelled && !(error is Exit)
                    ? Etcdctl3Error("context canceled") : error
            }
            await contender?.leave()
        }
    }

    private static func show(_ response: RangeResponse, _ output: Etcdctl3Output) throws {
        try output.show(response) {
            $0.add(.range(response))
        } fields: {
            $0.add(.range(response))
        }
    }

    /// As in etcdctl, neither an interrupt nor the loss of the lock ends the program.
    private static func run(_ program: [String], _ contender: Contender, _ own: RangeResponse)
        async throws
    {
        let child = try ChildProcess.start(
            program,
            adding: [
                ("ETCD_LOCK_KEY", contender.key.description),
                ("ETCD_LOCK_REV", "\(own.header.revision)"),
            ])
        let warning = Task {
            guard await contender.waitForLoss() else { return }
            Console.error("etcdctl: the lock is lost, and \(program[0]) still runs")
        }
        let status = await Threads.run { child.waitForStatus() }
        warning.cancel()
        guard status != 0 else { return }
        let (signal, code) = (status & 0x7f, ChildProcess.exitCode(status))
        let cause =
            signal == 0
            ? "exit status \(code)" : "signal: \(String(cString: strsignal(signal)).lowercased())"
        Console.error("Error: \(cause)")
        throw Exit(signal == 0 ? code : 255)
    }
}
