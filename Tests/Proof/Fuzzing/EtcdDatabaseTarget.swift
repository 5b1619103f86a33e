import EtcdFiles
import StorageIO
import V3Store

extension FuzzTarget {
    /// The bbolt file `member/snap/db`. A state that it yields must survive a snapshot of etcd 3.
    static let v3Store = {
        var target = FuzzTarget(
            "v3-store", "the database of an etcd 3",
            tokens: [
                "auth", "authEnabled", "authUsers", "authRoles", "alarm", "key", "lease", "meta",
                "scheduledCompactRev",
            ]
        ) { input in
            let storage = SimulatedStorage(seed: 1)
            storage.replaceContents(of: "/db", with: Array(input))
            let facts = try? EtcdDatabase("/db", storage: storage)
            try require((facts?.newestKey?.count ?? 0) <= input.count, "a key beyond the file")
            let status = try? DatabaseStatus("/db", storage: storage)
            try require((status?.usedBytes ?? 0) <= input.count, "pages beyond the file")
            guard let found = try? DatabaseContents("/db", storage: storage) else { return false }
            try requireInvariants(of: found.keys)
            var stream = DatabaseStream(keys: found.keys, users: found.users, index: 1)
            var snapshot: [UInt8] = []
            while let piece = stream.next(bytesMin: 1) { snapshot += piece }
            storage.replaceContents(of: "/db", with: snapshot)
            let again = try DatabaseContents("/db", storage: storage)
            try require(
                Array(again.keys.records()) == Array(found.keys.records())
                    && again.users.contentHash == found.users.contentHash,
                "another state after a snapshot")
            return true
        }
        target.inputBytesMax = 1 << 15
        target.memoryBytesBeside = 4 << 20
        return target
    }()

    static func requireInvariants(of keys: RevisionView) throws(FuzzFinding) {
        if let broken = keys.brokenInvariant { throw FuzzFinding("it does not hold: \(broken)") }
    }
}
