import EtcdFiles
import StorageIO

extension FuzzTarget {
    /// The bbolt file `member/snap/db`.
    static let v3Store = {
        var target = FuzzTarget(
            "v3-store", "the database of an etcd 3", tokens: ["auth", "authEnabled", "key", "meta"]
        ) { input in
            let storage = SimulatedStorage(seed: 1)
            storage.replaceContents(of: "/db", with: Array(input))
            guard let store = try? EtcdDatabase("/db", walPath: nil, storage: storage) else {
                return false
            }
            try require((store.newestKey?.count ?? 0) <= input.count, "a key beyond the file")
            return true
        }
        target.inputBytesMax = 1 << 15
        return target
    }()
}
