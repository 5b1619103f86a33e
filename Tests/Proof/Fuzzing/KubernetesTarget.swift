import DataDirTools

extension FuzzTarget {
    /// Any client can write such a value, and an operator's terminal shows it.
    static let kubernetesValue = {
        var target = FuzzTarget(
            "kubernetes-value", "a value that is shown as an object of Kubernetes",
            tokens: ["k8s\0", "k8s:enc:", "Secret", "v1", "\u{1b}[", "\u{9b}"]
        ) { input in
            guard let value = KubernetesValue(Array(input)) else { return false }
            let lines = [true, false].flatMap(value.lines(showsSecrets:))
            for line in lines + [value.summary] {
                let control = line.unicodeScalars.first {
                    $0.value < 0x20 || (0x7f..<0xa0).contains($0.value)
                }
                try require(control == nil, "a control character in \(line.debugDescription)")
            }
            return true
        }
        // Two bytes can become a line with the deepest indentation.
        target.memoryPerByte = 512
        return target
    }()
}
