/// The output of `--help`, generated from the flag table, and the short usage printed after an
/// error.
enum UsageText {
    static let usage = """
        usage: kvd [flags]
               starts a server, a member of a cluster that serves etcd's v2 and v3 APIs

               kvd discovery [flags]
               starts a discovery service, which helps new clusters form (see --discovery)

               kvd --check [flags]
               checks the configuration without starting a server

               kvd --version
               prints versions

               kvd -h | --help
               prints all flags

        """

    /// The full help text, at most 100 columns wide.
    static var help: String {
        var text = usage
        text += """

            Flags: -flag or --flag; -flag=VALUE or -flag VALUE, booleans -flag or -flag=false.
            Each can be set in the environment: --data-dir is KVD_DATA_DIR or ETCD_DATA_DIR.
            Precedence: the command line, then KVD_, then ETCD_, then the default.
            With --config-file, only the file and kvd's own additions apply.

            """
        for group in FlagDefinition.Group.allCases {
            text += "\n\(group.rawValue):\n"
            let flags = FlagTable.all.filter { $0.group == group }
            for flag in flags where flag.noteOnUse() == nil { text += entry(flag) }
            let ignored = flags.filter { $0.noteOnUse() != nil }.map { "--\($0.name)" }
            guard !ignored.isEmpty else { continue }
            text += "  Ignored, with a warning:\n"
            text += paragraph(ignored.joined(separator: " "))
        }
        return text
    }

    /// Returns a flag's lines: its name, its wrapped meaning, and its default unless that is empty.
    private static func entry(_ flag: FlagDefinition) -> String {
        var text = "  --\(flag.name)\(placeholder(flag))\n"
        text += paragraph(flag.meaning)
        guard !flag.defaultValue.isEmpty, flag.kind != .boolean else { return text }
        return text + "        default: \(flag.defaultValue)\n"
    }

    private static func paragraph(_ text: String) -> String {
        wrapped(text, width: 90).map { "        \($0)\n" }.joined()
    }

    private static func placeholder(_ flag: FlagDefinition) -> String {
        switch flag.kind {
        case .boolean where flag.name == "version": ""
        case .boolean: "[=false]"
        case .unsigned: " N"
        case .choice(let choices): " " + choices.joined(separator: "|")
        case .urls: " URL,…"
        case .origins: " ORIGIN,…"
        case .tlsVersion: " TLS1.2|TLS1.3"
        case .cipherSuites: " SUITE,…"
        case .syntax(let syntax): " " + syntax.placeholder
        case .oldAddress: " IP:PORT"
        case .text: " " + textPlaceholder(flag.name)
        case .ignored, .withdrawn, .withoutEffect, .refused: ""
        }
    }

    private static func textPlaceholder(_ name: String) -> String {
        if name.hasSuffix("-file") { return "FILE" }
        if name.hasSuffix("-dir") { return "DIR" }
        switch name {
        case "name", "interface": return "NAME"
        case "initial-cluster": return "NAME=URL,…"
        case "discovery", "discovery-proxy", "advertise-url": return "URL"
        case "client-cert-allowed-hostname", "peer-cert-allowed-hostname": return "HOST,…"
        case "log-outputs", "log-output": return "OUTPUT,…"
        case "client-cert-allowed-cn", "peer-cert-allowed-cn": return "NAME,…"
        case "dns-server": return "HOST:PORT"
        case "discovery-srv": return "DOMAIN"
        case "log-package-levels": return "PACKAGE=LEVEL,…"
        default: return "TEXT"
        }
    }

    static func wrapped(_ text: String, width: Int) -> [String] {
        var lines = [""]
        for word in text.split(separator: " ") {
            let line = lines[lines.count - 1]
            if line.isEmpty {
                lines[lines.count - 1] = String(word)
            } else if line.count + 1 + word.count <= width {
                lines[lines.count - 1] = "\(line) \(word)"
            } else {
                lines.append(String(word))
            }
        }
        return lines
    }
}
