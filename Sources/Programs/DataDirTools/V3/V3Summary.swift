import StateMachine
import TextFormats
import V3Model
import V3Store

/// The figures of a v3 state. While v3 is off, it adds nothing to a report.
struct V3Summary {
    private let view: V3View

    init(_ view: V3View) { self.view = view }

    var text: String {
        let (keys, users) = (view.keys, view.users)
        let compaction = keys.compactRevision < 0 ? "" : " (compacted at \(keys.compactRevision))"
        let figures = [
            "revision \(keys.revision)\(compaction)", "\(keys.keyCount) keys",
            "\(ByteText.size(keys.bytesCount)) with history", "\(keys.leaseCount) leases",
            "\(users.users.count) users", "auth \(users.isEnabled ? "on" : "off")",
        ]
        return (figures + alarms.map { "alarm \($0)" }).joined(separator: ", ")
    }

    /// Continues a line about the v2 state.
    var suffix: String { view.isOn ? "; v3: \(text)" : "" }

    private var alarms: [String] {
        view.keys.alarms.map { "\($0.alarm.word) of \(String($0.memberID, radix: 16))" }
    }

    func add(to line: inout JSONObject) {
        guard view.isOn else { return }
        var figures = JSONObject()
        figures.number("revision", view.keys.revision)
        figures.number("compactRevision", view.keys.compactRevision)
        figures.number("keys", view.keys.keyCount)
        figures.number("bytes", view.keys.bytesCount)
        figures.number("leases", view.keys.leaseCount)
        figures.number("users", view.users.users.count)
        figures.number("roles", view.users.roles.count)
        figures.flag("auth", view.users.isEnabled)
        figures.strings("alarms", alarms)
        line.object("v3", figures)
    }
}

extension WireEnum {
    /// The name in etcd's schema.
    var word: String {
        Self.names.indices.contains(Int(rawValue)) ? Self.names[Int(rawValue)] : "UNKNOWN"
    }
}
