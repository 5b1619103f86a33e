import Foundation
import KVClient
import V3Model

/// `watch` prints changes until it is interrupted, and resumes after a lost connection.
enum Watch3Command {
    static let command = Etcdctl3Command(
        "watch [KEY] [END] [-- COMMAND...]",
        "prints the changes of keys, and runs COMMAND for each",
        flags: [
            Key3Commands.prefix, Key3Commands.previous,
            GoFlag("rev", kind: .number("0"), usage: "the first revision to print"),
            GoFlag("progress-notify", usage: "prints the revision periodically while idle"),
        ], run)

    private static func run(_ context: Etcdctl3Context) async throws {
        let (flags, cluster) = (context.flags, try context.cluster())
        let program = flags.arguments.dropFirst(flags.separator ?? flags.arguments.count).map(
            \.text)
        if flags.separator != nil, program.isEmpty {
            throw Etcdctl3Error.usage(
                "bad number of arguments (found separator --, but no commands)")
        }
        let range = try range(flags.arguments.dropLast(program.count), flags)
        let request = WatchCreateRequest(
            key: range.key, rangeEnd: range.end, startRevision: flags.integer("rev"),
            progressNotify: true, prevKv: flags.bool("prev-kv"))
        var watch = ResumingWatch(cluster.client, request)
        while true {
            let response: WatchResponse
            do {
                response = try await cluster.patiently { try await watch.next() }
            } catch V3ClientError.refused(let status) where status != .authenticationFailed {
                throw cancellation(status.message)
            }
            if response.canceled { throw cancellation(V3Error.compacted.message) }
            if response.events.isEmpty {
                guard !response.created, flags.bool("progress-notify") else { continue }
                Console.print("progress notify: \(response.header.revision)")
            }
            try show(response, context.output)
            if !program.isEmpty { try await run(program, for: response) }
        }
    }

    /// The variables `ETCDCTL_WATCH_KEY` and `ETCDCTL_WATCH_RANGE_END` may stand for the arguments.
    private static func range(_ arguments: ArraySlice<CommandWord>, _ flags: PosixFlags)
        throws(Etcdctl3Error) -> KeyRange
    {
        let environment = ProcessInfo.processInfo.environment
        let inherited = ["KEY", "RANGE_END"].map {
            CommandWord(environment["ETCDCTL_WATCH_" + $0] ?? "")
        }.prefix { $0 != "" }
        guard inherited.isEmpty || arguments.isEmpty else {
            throw .usage("bad number of arguments (found conflicting environment key)")
        }
        guard (1...2).contains(inherited.count + arguments.count) else {
            throw .usage("bad number of arguments")
        }
        return try Key3Commands.range(inherited + arguments, flags)
    }

    private static func cancellation(_ reason: String) -> Etcdctl3Error {
        Console.error("watch was canceled (\(reason))")
        return Etcdctl3Error("watch is canceled by the server", .interrupted)
    }

    private static func show(_ response: WatchResponse, _ output: Etcdctl3Output) throws {
        func json() -> String {
            let events = response.events.map(\.goJSON).joined(separator: ",")
            return #"{"Header":\#(response.header.goJSON),"Events":[\#(events)],"#
                + #""CompactRevision":0,"Canceled":false,"Created":false}"#
        }
        try output.show(response, json: json()) { lines in
            for event in response.events {
                lines.add(event.kind.name)
                lines.add(event.prevKv)
                lines.add(event.kv)
            }
        } fields: { lines in
            lines.add(response.header)
            for event in response.events {
                lines.add("Type", event.kind.name)
                lines.add(event.prevKv, prefix: "Prev")
                lines.add(event.kv)
            }
        }
    }

    private static func run(_ program: [String], for response: WatchResponse) async throws {
        for event in response.events {
            let environment = [
                ("ETCD_WATCH_REVISION", "\(response.header.revision)"),
                ("ETCD_WATCH_EVENT_TYPE", "\"\(event.kind.name)\""),
                ("ETCD_WATCH_KEY", GoString.quoted(Array(event.kv.key))),
                ("ETCD_WATCH_VALUE", GoString.quoted(Array(event.kv.value))),
            ]
            let code = await (try ChildProcess.start(program, adding: environment)).end()
            guard code == 0 else {
                throw Etcdctl3Error("\(program[0]) exited with status \(code)")
            }
        }
    }
}
