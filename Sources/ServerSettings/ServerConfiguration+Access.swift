/// Checks that each flag that restricts access can be honoured.
extension ServerConfiguration {
    var accessFindings: ConfigurationProblems {
        var findings = protocolFindings
        return findings
    }

    private var protocolFindings: ConfigurationProblems {
        var findings = ConfigurationProblems()
        if tlsProtocol.versions.isEmpty {
            let others = ["tls-min-version", "cipher-suites"].filter(setFlags.contains)
            findings.faults.append(
                ConfigurationFault(
                    .check,
                    "\(spelling("tls-max-version")) allows only TLS 1.2, which is ruled out by "
                        + others.map(spelling).joined(separator: " or "),
                    advice: "Remove \(spelling("tls-max-version")), or allow TLS 1.2."))
        }
        if !tlsProtocol.missingSuites.isEmpty {
            let names = tlsProtocol.missingSuites.joined(separator: ", ")
            findings.warnings.append(
                ConfigurationNote(
                    .warning,
                    "\(spelling("cipher-suites")): kvd does not have the weak suites \(names), "
                        + "and refuses callers that offer no other one of the list"))
        }
        return findings
    }
}
