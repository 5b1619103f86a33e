internal import MemberEngine
internal import Metrics
internal import Raft
internal import RaftModel
internal import TextFormats

/// `/debug/vars`: the variables of a Go program that have a meaning in kvd.
/// Source: `reference/client-api.md` §10.
enum DebugVariables {
    static func document(_ engine: Engine) -> Document {
        var body = JSONText()
        let process = ProcessFigures.read()
        body.raw("{\n\"cmdline\": ")
        body.strings(publicArguments)
        body.raw(",\n\"file_descriptor_limit\": ")
        body.number(process.openFilesMax)
        body.raw(",\n\"memstats\": ")
        appendMemory(process, to: &body)
        body.raw(",\n\"raft.status\": ")
        appendRaftStatus(engine.raftStatus, to: &body)
        body.raw("\n}\n")
        return Document(.ok, .jsonWithCharset, body.bytes)
    }

    /// Hides the values of the flags that can have credentials.
    private static var publicArguments: [String] {
        let words = CommandLine.arguments
        let flags = [
            "-wal-archive-command", "-discovery-proxy", "-discovery-password", "-discovery-user",
        ]
        return zip([""] + words, words).map { previous, word in
            if flags.contains(where: previous.hasSuffix) { return "(hidden)" }
            let name = word.prefix { $0 != "=" }
            return name != word && flags.contains(where: name.hasSuffix) ? "\(name)=(hidden)" : word
        }
    }

    /// Uses Go's names. There is no garbage collector, so its fields are zero.
    private static func appendMemory(_ memory: ProcessFigures, to body: inout JSONText) {
        let inUse = memory.privateResidentBytes
        let fields: [(String, UInt64)] = [
            ("{\"Alloc\":", inUse), (",\"TotalAlloc\":", inUse), (",\"Sys\":", memory.dataBytes),
            (",\"Lookups\":", 0), (",\"Mallocs\":", 0), (",\"Frees\":", 0),
            (",\"HeapAlloc\":", inUse), (",\"HeapSys\":", memory.dataBytes),
            (",\"HeapIdle\":", memory.dataBytes - min(inUse, memory.dataBytes)),
            (",\"HeapInuse\":", inUse), (",\"HeapReleased\":", 0), (",\"HeapObjects\":", 0),
            (",\"StackInuse\":", 0), (",\"StackSys\":", 0), (",\"NextGC\":", 0),
            (",\"LastGC\":", 0), (",\"PauseTotalNs\":", 0), (",\"NumGC\":", 0),
        ]
        for (name, value) in fields {
            body.raw(name)
            body.number(value)
        }
        body.raw(",\"EnableGC\":false}")
    }

    private static func appendRaftStatus(_ status: RaftStatus, to body: inout JSONText) {
        body.raw("{\"id\":\"")
        body.id(status.id)
        body.raw("\",\"term\":")
        body.number(status.term)
        body.raw(",\"vote\":\"")
        body.id(status.vote)
        body.raw("\",\"commit\":")
        body.number(status.commit)
        body.raw(",\"lead\":\"")
        body.id(status.leader)
        body.raw("\",\"raftState\":\"")
        switch status.role {
        case .leader: body.raw("StateLeader")
        case .follower: body.raw("StateFollower")
        case .candidate, .preCandidate: body.raw("StateCandidate")
        }
        body.raw("\",\"progress\":{")
        for (position, member) in status.progress.enumerated() {
            if position > 0 { body.raw(",") }
            body.raw("\"")
            body.id(member.id)
            body.raw("\":{\"match\":")
            body.number(member.match)
            body.raw(",\"next\":")
            body.number(member.next)
            switch member.mode {
            case .probe: body.raw(",\"state\":\"ProgressStateProbe\"}")
            case .replicate: body.raw(",\"state\":\"ProgressStateReplicate\"}")
            case .snapshot: body.raw(",\"state\":\"ProgressStateSnapshot\"}")
            }
        }
        body.raw("}}")
    }
}
