public import StorageIO

/// Why a data dir cannot be used.
public struct DataDirectoryError: Error, Equatable, Sendable, CustomStringConvertible {
    public enum Code: Equatable, Sendable {
        /// The dir has a member and a proxy. The text is etcd's.
        case memberAndProxy
        /// The dir is a proxy's, and a member needs another one.
        case isProxy
        /// The dir is a member's, and a proxy needs another one.
        case isMember
        /// The layout of etcd 2.0.0, with `wal` and `snap` at the top.
        case tooOld
        /// The layout of etcd 0.4.
        case farTooOld
        case inUse(processID: Int32?)
        case notADirectory
        case storage(StorageError)
    }

    public var code: Code
    public var path: String

    public init(_ code: Code, path: String) {
        self.code = code
        self.path = path
    }

    init(_ error: StorageError, inDataDirectory path: String) {
        self.init(
            error.isLocked ? .inUse(processID: error.lockHolder) : .storage(error), path: path)
    }

    public var description: String {
        if case .storage(let error) = code { return "data dir \(path): \(error)" }
        return "\(problem) \(advice)"
    }

    public var problem: String {
        switch code {
        case .memberAndProxy: "invalid datadir. Both member and proxy directories exist."
        case .isProxy: "data dir \(path) belongs to a proxy."
        case .isMember: "data dir \(path) belongs to a member."
        case .tooOld: "data dir \(path) has the layout of etcd 2.0.0, or of a member dir."
        case .farTooOld: "data dir \(path) has the layout of etcd 0.4."
        case .inUse(let processID?): "data dir \(path) is in use by process \(processID)."
        case .inUse(nil): "data dir \(path) is in use by another process."
        case .notADirectory: "data dir \(path) is not a directory."
        case .storage(let error): error.problem
        }
    }

    /// Advice for the operator, in the imperative.
    public var advice: String {
        switch code {
        case .memberAndProxy: "Move the one that is not wanted out of \(path)."
        case .isProxy: "Start with --proxy on, or choose another --data-dir."
        case .isMember: "Start without --proxy, or choose another --data-dir."
        case .tooOld:
            "If it is the member dir of a data dir, name that one. Otherwise move all that it "
                + "holds into a new directory member/ inside it."
        case .farTooOld:
            "Start etcd 2.0.13 on it once, which migrates it, and use the resulting directory."
        case .inUse: "Stop that process, or choose another --data-dir."
        case .notADirectory: "Move it out of the way, or choose another --data-dir."
        case .storage(let error): error.advice
        }
    }
}
