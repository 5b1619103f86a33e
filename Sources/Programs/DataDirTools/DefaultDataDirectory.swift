import StateRecovery

/// The data dir that a tool reads if its command line names none.
package enum DefaultDataDirectory {
    /// Returns the one that kvd would use without flags, or else the only `*.etcd` here.
    ///
    /// - Parameter variable: returns the value of an environment variable.
    package static func find(variable: (String) -> String?) throws(DumpError) -> (
        path: String, wal: String?
    ) {
        func setting(_ name: String) -> String? {
            ["KVD_", "ETCD_"].compactMap { variable($0 + name) }.first { !$0.isEmpty }
        }
        let named = setting("DATA_DIR") ?? setting("NAME").map { "\($0).etcd" }
        let (path, wal) = (named ?? "default.etcd", setting("WAL_DIR"))
        let search = LogSearch(dataDirectory: path, walDirectory: wal)
        if named != nil || search.isMemberInPlace { return (path, wal) }
        var others: [String] = []
        for case .dataDirectory(let other) in search.membersOfOtherNames().map(\.way) {
            others.append(other)
        }
        guard let only = others.first else {
            throw .usage("There is no *.etcd here. Give the data dir to read.")
        }
        guard others.count == 1 else {
            let names = others.sorted().map(ByteText.shellWord).joined(separator: ", ")
            throw .usage("Give the data dir to read: \(names).")
        }
        return (only, wal)
    }
}
