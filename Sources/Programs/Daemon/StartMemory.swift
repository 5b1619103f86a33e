import Cluster
import Platform
import ServerSettings
import StateMachine
import StateRecovery
import Storage
import StorageIO

/// Keeps a start and `--check` within the memory limit, and says how much a refused dir needs.
struct StartMemory {
    private let configuration: ServerConfiguration
    private let storage = PosixStorage()

    init(_ configuration: ServerConfiguration) { self.configuration = configuration }

    private var path: String { configuration.dataDirectory }
    private var holdsLog: Bool { configuration.rejoins || configuration.forcesNewCluster }
    /// Only kvd writes the vote record.
    private var isFirstStart: Bool { (try? storage.kind(of: "\(path)/member/vote")) != .file }

    /// Reads the data dir within the limit.
    func preview(importsEtcdData: Bool = true, as release: EtcdRelease? = nil) throws(RecoveryError)
        -> StartPreview
    {
        let options = configuration.recoveryOptions
        return try StartPreview(
            path, walPath: configuration.walPath, importsEtcdData: importsEtcdData, as: release,
            store: options.store, within: options.memory, storage: storage)
    }

    /// Returns the members, or nil if the log is missing or damaged, which the start handles.
    func previewMembers() throws(StartError) -> KnownMembers? {
        do { return try preview(importsEtcdData: false).members } catch {
            guard error.isMemoryShortage || error.mayPass else { return nil }
            throw StartError(error)
        }
    }

    /// Whether a trial load exceeds the limit. The start reports any other fault.
    ///
    /// An earlier copy is not tried, because a start drops the later files beside it.
    var isExceeded: Bool {
        guard configuration.memoryLimit != nil,
            DataDirectory.holdsWAL(path, storage: storage, walPath: configuration.walDirectory),
            !RunNote(path, storage: storage).showsEarlierCopy
        else { return false }
        defer { Heap.trim() }
        do { _ = try preview() } catch { return error.isMemoryShortage }
        return false
    }

    /// Makes a trial load if this start writes before it loads. A plain restart does not.
    func checkBeforeChanges() throws(StartError) {
        if isFirstStart || holdsLog, isExceeded { throw StartError("etcdmain", refusal) }
    }

    func text(of error: RecoveryError) -> String { error.isMemoryShortage ? refusal : "\(error)" }

    /// Reads all files once more, so the state of the refused load must be freed first.
    var refusal: String {
        Heap.trim()
        let limit = MemoryLimit.ofServer(flag: configuration.memoryBytesMax)
        let estimate = try? MemoryEstimate(
            dataDirectory: path, walPath: configuration.walPath, holdsLog: holdsLog,
            within: configuration.recoveryOptions.memory, storage: storage)
        let need = estimate.map { " \(MemoryNeed($0, limitBytes: limit?.bytes ?? 0))." } ?? ""
        let advice =
            Etcd3DataDirectory(configuration)?.isUntouched == true
            ? "Raise the limit, or delete keys and compact with etcd first"
            : "Raise the limit, at least temporarily, to delete keys and compact"
        return """
            the keys in \(path) do not fit into the memory limit of \
            \(limit?.description ?? "the cgroup").\(need) \(advice). The data is unchanged
            """
    }
}
