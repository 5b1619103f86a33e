import V3Model

/// `put`, `get`, `del` and `compaction`. A transaction reads its operations in the same way.
enum Key3Commands {
    static let prefix = GoFlag("prefix", usage: "all keys that begin with KEY")
    static let fromKey = GoFlag("from-key", usage: "all keys from KEY on")
    static let previous = GoFlag("prev-kv", usage: "prints the previous keys and values")
    static let consistency = GoFlag(
        "consistency", kind: .text("l"), usage: "l for linearizable, s for serializable")

    static let all = [put, get, delete, compaction]

    static let put = Etcdctl3Command(
        "put KEY [VALUE]", "writes a key, by default with standard input as its value",
        flags: [
            GoFlag("lease", kind: .text("0"), usage: "the key's lease, in hexadecimal"), previous,
            GoFlag("ignore-value", usage: "keeps the value"),
            GoFlag("ignore-lease", usage: "keeps the lease"),
        ]
    ) { context in
        let request = try putRequest(context.flags, input: Console.readAll)
        let response: PutResponse = try await context.cluster().write("kv/put", request)
        try context.output.show(response) {
            $0.add(.put(response))
        } fields: {
            $0.add(.put(response))
        }
    }

    static let get = Etcdctl3Command(
        "get KEY [END]", "reads a key, or the keys before END",
        flags: [
            prefix, fromKey,
            GoFlag("limit", kind: .number("0"), usage: "the maximum number of keys to print"),
            GoFlag("rev", kind: .number("0"), usage: "the revision to read"),
            GoFlag("order", kind: .text(""), usage: "ASCEND or DESCEND"),
            GoFlag("sort-by", kind: .text(""), usage: "KEY, VERSION, CREATE, MODIFY or VALUE"),
            consistency,
            GoFlag("min-mod-rev", kind: .number("0"), usage: "omits keys last written before it"),
            GoFlag("max-mod-rev", kind: .number("0"), usage: "omits keys last written after it"),
            GoFlag("min-create-rev", kind: .number("0"), usage: "omits keys created before it"),
            GoFlag("max-create-rev", kind: .number("0"), usage: "omits keys created after it"),
            GoFlag("stream", usage: "lifts --max-recv-bytes"),
            GoFlag("keys-only", usage: "omits the values"),
            GoFlag("count-only", usage: "only counts the keys, with -w fields"),
            GoFlag("print-value-only", usage: "omits the keys"),
        ]
    ) { context in
        let (request, isValueOnly) = (
            try rangeRequest(context.flags), context.flags.bool("print-value-only")
        )
        if request.countOnly, context.output.format != .fields {
            throw Etcdctl3Error.usage("--count-only is only for `--write-out=fields`")
        }
        if isValueOnly, context.output.format != .simple {
            throw Etcdctl3Error.usage("print-value-only is only for `--write-out=simple`")
        }
        let response: RangeResponse = try await context.cluster().read("kv/range", request)
        try context.output.show(response) { lines in
            for kv in response.kvs { lines.add(kv, isValueOnly: isValueOnly) }
        } fields: {
            $0.add(.range(response))
        }
    }

    static let delete = Etcdctl3Command(
        "del KEY [END]", "deletes a key, or the keys before END",
        flags: [prefix, fromKey, previous, GoFlag("range", usage: "has no effect")]
    ) { context in
        let request = try deleteRequest(context.flags)
        let response: DeleteRangeResponse = try await context.cluster().write(
            "kv/deleterange", request)
        try context.output.show(response) {
            $0.add(.deleteRange(response))
        } fields: {
            $0.add(.deleteRange(response))
        }
    }

    private static let compaction = Etcdctl3Command(
        "compaction REVISION", "drops the history before a revision",
        flags: [GoFlag("physical", usage: "waits until it is removed")]
    ) { context in
        let text = context.arguments[0].text
        guard let revision = Int64(text) else { throw Etcdctl3Error("bad revision \"\(text)\"") }
        let request = CompactionRequest(
            revision: revision, physical: context.flags.bool("physical"))
        let _: HeaderResponse = try await context.cluster().write("kv/compaction", request)
        Console.print("compacted revision \(revision)")
    }

    // MARK: - Requests

    /// - Parameter input: returns the value if no argument has it.
    static func putRequest(_ flags: PosixFlags, input: () -> [UInt8]) throws(Etcdctl3Error)
        -> PutRequest
    {
        var request = PutRequest(
            key: flags.arguments[0].bytes,
            lease: try Etcdctl3Context.id(flags.text("lease"), of: "lease"),
            prevKv: flags.bool("prev-kv"), ignoreValue: flags.bool("ignore-value"),
            ignoreLease: flags.bool("ignore-lease"))
        if flags.arguments.count > 1 {
            if request.ignoreValue {
                throw .usage("put command needs only 1 argument when 'ignore-value' is set")
            }
            request.value = flags.arguments[1].bytes
        } else if !request.ignoreValue {
            request.value = input()
            if request.value.isEmpty {
                throw .usage("put command needs 1 argument and input from stdin or 2 arguments")
            }
        }
        return request
    }

    static func rangeRequest(_ flags: PosixFlags) throws(Etcdctl3Error) -> RangeRequest {
        let range = try range(flags.arguments[...], flags)
        if flags.bool("keys-only"), flags.bool("count-only") {
            throw .usage(
                "`--keys-only` and `--count-only` cannot be set at the same time, choose one")
        }
        let isSerializable = try isSerializable(flags)
        let (order, target) = (flags.text("order"), flags.text("sort-by"))
        guard let sortOrder = orders[order.uppercased()] else {
            throw Etcdctl3Error("bad sort order \(order)", .badFeature)
        }
        guard let sortTarget = targets[target.uppercased()] else {
            throw Etcdctl3Error("bad sort target \(target)", .badFeature)
        }
        return RangeRequest(
            key: range.key, rangeEnd: range.end, limit: flags.integer("limit"),
            revision: max(0, flags.integer("rev")),
            sortOrder: sortOrder, sortTarget: sortTarget, serializable: isSerializable,
            keysOnly: flags.bool("keys-only"), countOnly: flags.bool("count-only"),
            minModRevision: max(0, flags.integer("min-mod-rev")),
            maxModRevision: max(0, flags.integer("max-mod-rev")),
            minCreateRevision: max(0, flags.integer("min-create-rev")),
            maxCreateRevision: max(0, flags.integer("max-create-rev")))
    }

    static func isSerializable(_ flags: PosixFlags) throws(Etcdctl3Error) -> Bool {
        let consistency = flags.text("consistency")
        guard consistency == "l" || consistency == "s" else {
            throw Etcdctl3Error("unknown consistency flag \"\(consistency)\"", .badFeature)
        }
        return consistency == "s"
    }

    private static let orders: [String: RangeRequest.SortOrder] = [
        "": .none, "ASCEND": .ascend, "DESCEND": .descend,
    ]
    private static let targets: [String: RangeRequest.SortTarget] = [
        "": .key, "KEY": .key, "VERSION": .version, "CREATE": .create, "MODIFY": .mod,
        "VALUE": .value,
    ]

    static func deleteRequest(_ flags: PosixFlags) throws(Etcdctl3Error) -> DeleteRangeRequest {
        let range = try range(flags.arguments[...], flags)
        return DeleteRangeRequest(
            key: range.key, rangeEnd: range.end, prevKv: flags.bool("prev-kv"))
    }

    /// Returns the keys that `KEY [END]`, `--prefix` and `--from-key` name.
    static func range(_ arguments: ArraySlice<CommandWord>, _ flags: PosixFlags)
        throws(Etcdctl3Error) -> KeyRange
    {
        let (key, end) = (arguments.first?.bytes ?? [], arguments.dropFirst().first?.bytes)
        switch (flags.bool("prefix"), flags.bool("from-key")) {
        case (false, false): return KeyRange(key: key, end: end ?? [])
        case (true, true):
            throw .usage("`--prefix` and `--from-key` cannot be set at the same time, choose one")
        case _ where end != nil:
            throw .usage(
                "too many arguments, only accept one argument "
                    + "when `--prefix` or `--from-key` is set"
            )
        case (true, false): return KeyRange(prefix: key)
        case (false, true): return KeyRange(key: key.isEmpty ? [0] : key, end: [0])
        }
    }
}
