import KvctlCommands
import RaftModel
import StateMachine
import V3Store

extension FuzzTarget {
    /// The log after the database of an etcd 3, in the form of `apply`. It is replayed by etcd's
    /// rules, and adopted.
    static let etcdLog = {
        var target = FuzzTarget(
            "etcd-log", "the entries that the database of an etcd 3 lacks",
            tokens: ["root", "u", "r", "a", "b", "3.4.0", "3.5.0", "3.6.0", "3.7.0"]
        ) { input in
            let entries = entries(in: input)
            let state = MemberState(options: StateOptions())
            state.importEtcdData(
                V3View(keys: RevisionStore().view, users: UserTable(), skipsThrough: 1))
            for entry in [Entry()] + entries + [Entry(data: EtcdAdoption.entryData)] {
                applyWhole(entry, to: state)
            }
            let keys = state.v3.view.keys
            try requireInvariants(of: keys)
            _ = try requireSameWhenRead(state.image())

            var rewind = EtcdRewind(databaseIndex: UInt64(entries.count / 2))
            for entry in entries { guard rewind.read(entry) else { break } }
            let rewound = rewind.rewind(keys).keys
            try requireInvariants(of: rewound)
            try require(rewound.revision == keys.revision, "the rewind has changed keys")
            return keys.revision > 1
        }
        target.memoryPerByte = 1024
        return target
    }()

    /// The file of `kvctl import`. Its first byte chooses the API.
    static let exportFile = {
        var target = FuzzTarget(
            "export-file", "the file of kvctl import",
            tokens: [
                #""key":"#, #""value":"#, #""keyBase64":"#, #""valueBase64":"#, #""dir":true"#,
                #""ttl":"#, #""expiration":"#, #""node":"#, #""nodes":["#, "{", "}", "[", "]",
                "9e9",
                #""9999-12-31 23:59:59+0100""#, "\u{feff}", "#", "//", "/../", "null", #"\ud800"#,
            ]
        ) { input in
            guard let first = input.first else { return false }
            let hasDirectories = first % 2 == 0
            guard
                let written = try? ExportFile.rewrite(
                    Array(input.dropFirst()), hasDirectories: hasDirectories)
            else { return false }
            let again = try ExportFile.rewrite(written, hasDirectories: hasDirectories)
            try require(again == written, "other keys when written again")
            return true
        }
        target.memoryPerByte = 512
        return target
    }()
}
