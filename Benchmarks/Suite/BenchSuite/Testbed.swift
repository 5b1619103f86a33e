import LoadGenerator
import TestSupport

/// The load generator, and a folder for its files on the disk that the servers use.
final class Testbed {
    let valueKind: ValueKind
    private let generator: BenchRun
    private let observer: Observer
    private let directory: TemporaryDirectory

    /// `BenchRun` takes its observer once, but each load has one of its own.
    private final class Observer {
        var onProgress: (Progress) -> Void = { _ in }
    }

    /// - Parameter valueKind: replaces that of every plan.
    init(valueKind: ValueKind = .half) throws(BenchError) {
        self.valueKind = valueKind
        directory = try BenchError.settingUp { try TemporaryDirectory() }
        let observer = Observer()
        self.observer = observer
        generator = try BenchRun(takesSignals: true) { observer.onProgress($0) }
    }

    var folder: String { directory.path }

    /// Starts a cluster, and writes its keys.
    func cluster(
        _ server: ServerProgram, holding size: StoreSize, memberCount: Int = 1,
        flags: [String] = [],
        roundTrip: Duration? = nil
    ) throws(BenchError) -> ServerCluster {
        let cluster = try ServerCluster(
            server, memberCount: memberCount, flags: flags, roundTrip: roundTrip)
        try preload(size.puts(to: [cluster.leader()]))
        return cluster
    }

    /// Makes a self-signed certificate for 127.0.0.1. All servers of a comparison get the same one,
    /// because the kind of key decides what a handshake costs.
    func makeCertificate() throws(BenchError) -> (certificate: String, key: String) {
        let (certificate, key) = ("\(folder)/cert.pem", "\(folder)/key.pem")
        _ = try Program.output(of: [
            "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1",
            "-nodes", "-subj", "/CN=bench", "-addext", "subjectAltName=IP:127.0.0.1", "-days", "2",
            "-keyout", key, "-out", certificate,
        ])
        return (certificate, key)
    }

    /// Runs a load. Throws `.interrupted` after SIGINT or SIGTERM.
    func load<Plan>(
        _ plan: Plan, onProgress: @escaping (Progress) -> Void = { _ in },
        willMeasure: () -> Void = {}
    ) throws(BenchError) -> LoadResult<Plan> {
        observer.onProgress = onProgress
        let result = try generator(withValues(plan), willMeasure: willMeasure)
        if result.wasInterrupted { throw Self.interrupted }
        return result
    }

    /// Writes every key of `plan` once.
    func preload(
        _ plan: some LoadPlan, onProgress: @escaping (Progress) -> Void = { _ in }
    ) throws(BenchError) {
        observer.onProgress = onProgress
        if try generator.preload(withValues(plan)) == nil { throw Self.interrupted }
    }

    private func withValues<Plan: LoadPlan>(_ plan: Plan) -> Plan {
        var plan = plan
        plan.valueKind = valueKind
        return plan
    }

    static let interrupted = BenchError(
        .interrupted, advice: "Start again to get a result.")
}

extension BenchError {
    /// Runs `body`, which takes folders or ports, and turns its error into advice.
    static func settingUp<Value>(_ body: () throws -> Value) throws(BenchError) -> Value {
        do { return try body() } catch {
            throw BenchError(
                .program("the setup", reason: "\(error)"),
                advice: "Check TMPDIR, and the limit of open files.")
        }
    }
}
