/// Makes the output of etcdctl comparable with a recording.
package enum EtcdctlOutput {
    /// A recorded TTL must be a multiple of this, which is how long a slow machine may take.
    private static let secondsPerStep = 100

    /// Replaces ids and expirations, and rounds each TTL up to the one that was set.
    package static func normalized(_ text: String) -> String {
        // An id is printed without its leading zeros.
        text.replacing(/\b[0-9a-f]{11,16}\b/, with: "ID")
            .replacing(/"expiration":"[^"]*"/, with: "\"expiration\":\"TIME\"")
            .replacing(/("ttl":|"TTL" : |TTL: |remaining\()(\d{1,9})/) { match in
                let steps = ((Int(match.2) ?? 0) + secondsPerStep - 1) / secondsPerStep
                return "\(match.1)\(steps * secondsPerStep)"
            }
    }
}
