import Cluster
import RaftModel
import StateMachine
import TextFormats
import V3Model

/// A v3 entry of the log, for a line of text or JSON. It leaves out passwords and tokens.
struct V3Description {
    fileprivate enum Part {
        case bytes([UInt8])
        /// Is cut at the limit for values.
        case value([UInt8])
        case number(Int64)
        case word(String)
        case flag
        case list([V3Description])
    }

    let name: String
    /// A part that is nil is left out.
    private var parts: KeyValuePairs<String, Part?>
    private var user: [UInt8] = []

    private init(_ name: String, _ parts: KeyValuePairs<String, Part?> = [:]) {
        (self.name, self.parts) = (name, parts)
    }

    /// Returns nil if the data of a normal entry are not of v3.
    init?(entry data: [UInt8]) {
        switch LogCommand(data) {
        case .empty, .v2: return nil
        case .v3Switch: self.init("switch-on")
        case .adoption: self.init("adopt-etcd")
        case .v3:
            if let announcement = EtcdAnnouncement(data) {
                self = Self.describe(announcement)
                return
            }
            // Each entry of etcd and kvd has a header.
            guard let entry = try? V3Entry.decode(data), entry != V3Entry() else { return nil }
            self = Self.describe(entry.command)
            user = Array(entry.header.username.utf8)
        }
    }

    func text(_ limit: ByteText.Limit) -> String {
        var text = name
        for case (let name, let part?) in parts {
            switch part {
            case .bytes(let bytes): text += " \(name)=\(ByteText.quoted(bytes))"
            case .value(let bytes): text += " \(name)=\(ByteText.quoted(bytes, limit))"
            case .number(let number): text += " \(name)=\(number)"
            case .word(let word): text += " \(name)=\(word)"
            case .flag: text += " \(name)"
            case .list(let list):
                text += " \(name)[\(list.map { $0.text(limit) }.joined(separator: "; "))]"
            }
        }
        return user.isEmpty ? text : "\(text) by=\(ByteText.quoted(user))"
    }

    func add(to line: inout JSONObject, _ limit: ByteText.Limit) {
        line.string("op", name)
        for case (let name, let part?) in parts {
            switch part {
            case .bytes(let bytes): line.bytes(name, bytes)
            case .value(let bytes): line.value(name, bytes, limit)
            case .number(let number): line.number(name, number)
            case .word(let word): line.string(name, word)
            case .flag: line.flag(name, true)
            case .list(let list): line.objects(name, list.map { $0.json(limit) })
            }
        }
        if !user.isEmpty { line.bytes("by", user) }
    }

    private func json(_ limit: ByteText.Limit) -> JSONObject {
        var object = JSONObject()
        add(to: &object, limit)
        return object
    }
}

// MARK: - The commands

extension V3Description {
    private static func describe(_ command: V3Command) -> Self {
        switch command {
        case .put(let put): describe(.put(put) as RequestOp)
        case .deleteRange(let deletion): describe(.deleteRange(deletion) as RequestOp)
        case .txn(let txn): describe(.txn(txn) as RequestOp)
        case .compaction(let request): Self("compact", ["revision": .number(request.revision)])
        case .leaseGrant(let request):
            Self("grant", ["lease": .lease(request.id), "ttl": .number(request.ttl)])
        case .leaseRevoke(let request): Self("revoke", ["lease": .lease(request.id)])
        case .leaseCheckpoint(let request):
            Self("checkpoint", ["leases": .number(Int64(request.checkpoints.count))])
        case .alarm(let request):
            Self(
                "alarm",
                [
                    "action": .word(request.action.word), "alarm": .word(request.alarm.word),
                    "member": .word("\(MemberID(request.memberID))"),
                ])
        case .auth(let command): describe(command)
        case .other: Self("other")
        }
    }

    private static func describe(_ operation: RequestOp) -> Self {
        switch operation {
        case .empty: Self("nothing")
        case .range(let get): Self("get", ["key": .bytes(get.key), "end": .end(get.rangeEnd)])
        case .put(let put):
            Self(
                "put",
                [
                    "key": .bytes(put.key), "value": put.ignoreValue ? nil : .value(put.value),
                    "lease": .lease(put.lease), "ignoreValue": put.ignoreValue ? .flag : nil,
                    "ignoreLease": put.ignoreLease ? .flag : nil,
                ])
        case .deleteRange(let deletion):
            Self("del", ["key": .bytes(deletion.key), "end": .end(deletion.rangeEnd)])
        case .txn(let txn):
            Self(
                "txn",
                [
                    "if": .unlessEmpty(txn.compare.map(describe)),
                    "then": .unlessEmpty(txn.success.map(describe)),
                    "else": .unlessEmpty(txn.failure.map(describe)),
                ])
        }
    }

    private static func describe(_ compare: Compare) -> Self {
        let operand: Part =
            switch compare.operand {
            case .value(let bytes): .value(bytes)
            case .lease(let id): .word(ByteText.lease(id))
            case .version(let number), .createRevision(let number), .modRevision(let number):
                .number(number)
            case .empty: .number(0)
            }
        return Self(
            compare.target.word.lowercased(),
            [
                "key": .bytes(compare.key), "end": .end(compare.rangeEnd),
                compare.result.word.lowercased(): operand,
            ])
    }

    private static func describe(_ command: AuthCommand) -> Self {
        switch command {
        case .enable: Self("auth-enable")
        case .disable: Self("auth-disable")
        case .authenticate(let request): Self("login", ["user": .name(request.name)])
        case .userAdd(let request): Self("user-add", ["user": .name(request.name)])
        case .userDelete(let request): Self("user-delete", ["user": .name(request.name)])
        case .userChangePassword(let request): Self("passwd", ["user": .name(request.name)])
        case .userGrantRole(let request):
            Self("grant-role", ["user": .name(request.user), "role": .name(request.role)])
        case .userRevokeRole(let request):
            Self("revoke-role", ["user": .name(request.name), "role": .name(request.role)])
        case .roleAdd(let request): Self("role-add", ["role": .name(request.name)])
        case .roleDelete(let request): Self("role-delete", ["role": .name(request.role)])
        case .roleGrantPermission(let request):
            Self(
                "grant-permission",
                [
                    "role": .name(request.name),
                    "access": request.perm.map { .word($0.permType.word) },
                    "key": request.perm.map { .bytes($0.key) },
                    "end": .end(request.perm?.rangeEnd ?? []),
                ])
        case .roleRevokePermission(let request):
            Self(
                "revoke-permission",
                [
                    "role": .name(request.role), "key": .bytes(request.key),
                    "end": .end(request.rangeEnd),
                ])
        }
    }

    private static func describe(_ announcement: EtcdAnnouncement) -> Self {
        switch announcement {
        case .version(let version): Self("version", ["version": .word("\(version)")])
        case .downgrade(let target): Self("downgrade", ["to": .word(target?.description ?? "none")])
        case .attributes(let member, let attributes):
            Self(
                "publish",
                [
                    "member": .word("\(member)"), "name": .name(attributes.name),
                    "clientURLs": .name(attributes.clientURLs.joined(separator: ",")),
                ])
        }
    }
}

extension V3Description.Part? {
    fileprivate static func name(_ text: String) -> Self { .bytes(Array(text.utf8)) }
    fileprivate static func end(_ key: [UInt8]) -> Self { key.isEmpty ? nil : .bytes(key) }
    fileprivate static func lease(_ id: Int64) -> Self { id == 0 ? nil : .word(ByteText.lease(id)) }

    fileprivate static func unlessEmpty(_ list: [V3Description]) -> Self {
        list.isEmpty ? nil : .list(list)
    }
}
