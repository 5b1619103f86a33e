import ServerSettings

extension FuzzTarget {
    /// The file of `--config-file`. Each refusal has a message and an exit code.
    static let configurationFile = {
        var target = FuzzTarget(
            "config-file", "the YAML of a configuration file",
            tokens: [
                "\n", "\r\n", "\t", "  ", ": ", "- ", "? ", "[", "]", "{", "}", ",", "'", "\"", "#",
                "&a ", "*a", "<<: ", "---\n", "|\n", ">-\n", "!!binary ", "\\0", "\u{FEFF}", "~",
                "name: ", "initial-cluster: ", "listen-client-urls: ", "snapshot-count: ", "1e19",
                "client-transport-security:\n", "cert-file: ", "log-outputs: ", "http://0.0.0.0:1",
                "log-rotation-config-json: ", "raft-read-timeout: ", "feature-gates: ",
            ]
        ) { input in
            var machine = HostEnvironment()
            machine.readFile = { [bytes = Array(input)] _, _ in .success(bytes) }
            let result = Configuration.read(
                arguments: ["--config-file", "etcd.yml"], environment: [:], machine: machine)
            switch result {
            case .run(let configuration):
                _ = configuration.findings(machine)
                return true
            case .exit(let report):
                try require(report.code == 1 && !report.faults.isEmpty, "\(report)")
                return false
            }
        }
        (target.inputBytesMax, target.prefixesMax) = (2048, 16)
        // As for a command line, and the parser's buffers for each repeated key.
        (target.memoryPerByte, target.memoryBytesBeside) = (4096, 8 << 20)
        return target
    }()
}
