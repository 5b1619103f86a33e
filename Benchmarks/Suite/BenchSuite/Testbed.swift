import FoundationEssentials
import Glibc
package import LoadGenerator

/// Where servers are measured: a folder for their data, and the load generator. Removes the folder
/// when it is released.
package final class Testbed {
    package let folder: String
    let valueKind: ValueKind
    private let generator: BenchRun
    private let observer: Observer
    private var clusterCount = 0

    /// `BenchRun` takes its observer once, but each load has one of its own.
    private final class Observer {
        var onProgress: (Progress) -> Void = { _ in }
    }

    /// - Parameter valueKind: replaces that of every plan.
    package init(valueKind: ValueKind = .half) throws(BenchError) {
        self.valueKind = valueKind
        let parent = ProcessInfo.processInfo.environment["TMPDIR"] ?? "/tmp"
        var template = Array("\(parent)/kvd-bench.XXXXXX".utf8CString)
        guard mkdtemp(&template) != nil else { throw .system("mkdtemp in \(parent)", errno) }
        folder = String(decoding: template.dropLast().map(UInt8.init(bitPattern:)), as: UTF8.self)
        let observer = Observer()
        self.observer = observer
        generator = try BenchRun(takesSignals: true) { observer.onProgress($0) }
    }

    deinit { try? FileManager.default.removeItem(atPath: folder) }

    package func cluster(
        _ server: ServerProgram, memberCount: Int = 1, otherClientURL: String? = nil,
        flags: [String] = [], roundTrip: Duration? = nil, takesWrite: ((Endpoint) -> Bool)? = nil
    ) throws(BenchError) -> ServerCluster {
        clusterCount += 1
        return try ServerCluster(
            server, memberCount: memberCount, folder: "\(folder)/\(clusterCount)",
            otherClientURL: otherClientURL, flags: flags, roundTrip: roundTrip,
            takesWrite: takesWrite)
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
    package func load(
        _ plan: BenchPlan, onProgress: @escaping (Progress) -> Void = { _ in }
    ) throws(BenchError) -> BenchResult {
        observer.onProgress = onProgress
        let result = try generator(withValues(plan))
        if result.wasInterrupted { throw Self.interrupted }
        return result
    }

    /// Writes every key of `plan` once.
    package func preload(
        _ plan: BenchPlan, onProgress: @escaping (Progress) -> Void = { _ in }
    ) throws(BenchError) {
        observer.onProgress = onProgress
        if try generator.preload(withValues(plan)) == nil { throw Self.interrupted }
    }

    private func withValues(_ plan: BenchPlan) -> BenchPlan {
        var plan = plan
        plan.valueKind = valueKind
        return plan
    }

    static let interrupted = BenchError(
        .interrupted, advice: "Start again to get a result.")
}
