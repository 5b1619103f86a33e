import ArgumentParser
import KVClient

/// etcdctl 3's names for the certificates. The help of kvctl's own options mentions them.
struct Etcdctl3Certificates: ParsableArguments {
    @Option(help: .hidden, completion: .file())
    var cacert: String?
    @Option(help: .hidden, completion: .file())
    var cert: String?
    @Option(name: .customLong("key"), help: .hidden, completion: .file())
    var certKey: String?
    @Flag(help: .hidden)
    var insecureSkipTlsVerify = false

    /// These options as a command line.
    var words: [String] {
        [("cacert", cacert), ("cert", cert), ("key", certKey)].compactMap { name, value in
            value.map { "--\(name)=\($0)" }
        } + (insecureSkipTlsVerify ? ["--insecure-skip-tls-verify"] : [])
    }

    /// Fills the files that kvctl's own options do not name. Flags come before variables, and
    /// kvctl's own variables before etcdctl 3's.
    ///
    /// - Parameter mayUseTLS: false ignores etcdctl 3's variables, which may be meant for another
    ///   cluster.
    /// - Returns: the files, and whether one of etcdctl 3's names is used.
    func filling(_ own: TLSFiles, mayUseTLS: Bool) -> (files: TLSFiles, isUsed: Bool) {
        var isUsed = insecureSkipTlsVerify
        func path(_ own: String?, _ flag: String?, _ variable: String, _ later: String?) -> String?
        {
            if let own { return own }
            if flag == nil, let path = Environment.value(of: variable) { return path }
            let path = flag ?? (mayUseTLS ? later.flatMap(Environment.value) : nil)
            if path != nil { isUsed = true }
            return path
        }
        // kvctl's own certificate may have its key in the same file.
        let hasOwnCertificate =
            own.certificate != nil
            || cert == nil && Environment.value(of: "ETCDCTL_CERT_FILE") != nil
        var files = TLSFiles(
            trustedAuthorities: path(
                own.trustedAuthorities, cacert, "ETCDCTL_CA_FILE", "ETCDCTL_CACERT"),
            certificate: path(own.certificate, cert, "ETCDCTL_CERT_FILE", "ETCDCTL_CERT"),
            key: path(own.key, certKey, "ETCDCTL_KEY_FILE", hasOwnCertificate ? nil : "ETCDCTL_KEY")
        )
        files.acceptsAnyServer = insecureSkipTlsVerify
        return (files, isUsed)
    }
}
