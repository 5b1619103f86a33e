package import Cluster
package import StorageIO

/// The file `mode` of a member or a proxy: one line with an `EtcdMode.Record`.
package struct ModeFile<IO: FileStorage>: Sendable {
    private static var bytesMax: Int { 1024 }

    package let path: String
    private let storage: IO

    /// - Parameter folder: `member`, `member/snap` or `proxy` in a data dir.
    package init(in folder: String, storage: IO) {
        (path, self.storage) = ("\(folder)/mode", storage)
    }

    private static var strict: EtcdMode.Record { EtcdMode.Record(rules: .etcd3) }

    /// A file that cannot be read counts as etcd 3's rules, because damage must let no caller in.
    private var record: EtcdMode.Record { recalled.record }

    /// `isGuess` is set if a system call has failed. Such a record must not be saved.
    package var recalled: (record: EtcdMode.Record, isGuess: Bool) {
        do { return (try read(), false) } catch {
            // The start reports a data dir that it cannot enter.
            let isClosed = error.operation == .inspect && error.isDenied
            return (isClosed ? EtcdMode.Record() : Self.strict, true)
        }
    }

    /// Counts damage as etcd 3's rules, too.
    package func read() throws(StorageError) -> EtcdMode.Record {
        guard try storage.kind(of: path) != nil else {
            // This empty file is the record's earlier form.
            let isFormer = try storage.kind(of: "\(parentPath(of: path))/ETCD3") != nil
            return EtcdMode.Record(rules: isFormer ? .formerEtcd3 : .undecided)
        }
        let file = try storage.open(path, for: .reading)
        guard try file.sizeBytes() <= Self.bytesMax else { return Self.strict }
        return EtcdMode.Record(String(decoding: try file.readAll(), as: UTF8.self)) ?? Self.strict
    }

    /// Replaces the file, durably. A crash leaves either the old or the new one.
    package func save(_ new: EtcdMode.Record) throws(StorageError) {
        guard new != record else { return }
        try storage.replaceText(at: path, with: "\(new)\n")
    }
}

extension FileStorage {
    package func replaceText(at path: String, with text: String) throws(StorageError) {
        let file = try open("\(path).tmp", for: .replacing)
        try file.write(Array(text.utf8), at: 0)
        try file.sync()
        try rename("\(path).tmp", to: path)
        try syncDirectory(parentPath(of: path))
    }
}
