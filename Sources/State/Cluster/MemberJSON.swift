package import RaftModel
package import TextFormats

/// The JSON forms of members. The bytes must equal etcd's, because log entries and the store
/// contain them.
///
///     conf change, GET /members   {"id":8698145119620381117,"peerURLs":["http://…"],
///                                  "name":"m1","clientURLs":["http://…"]}   id decimal
///     /0/members/ID/raftAttributes  {"peerURLs":["http://…"]}
///     /0/members/ID/attributes      {"name":"m1","clientURLs":["http://…"]}
///     /v2/members                 {"id":"78b604e6cbc539bd","name":"m1",
///                                  "peerURLs":["http://…"],"clientURLs":[]}   id hexadecimal
///
/// The first three omit an empty name and empty clientURLs.
/// Sources: `reference/disk-format.md` §4.2 and §4.3, `reference/peer-protocol.md` §3,
/// `reference/client-api.md` §8.
package enum MemberJSON {
    /// Returns the context of a conf change that adds or updates `member`.
    package static func context(_ member: Member) -> [UInt8] { peerObject(member).bytes }

    package static func member(fromContext bytes: [UInt8]) throws(JSONError) -> Member {
        try member(JSONValue(parsing: bytes))
    }

    /// Whether a conf change's context is etcd 3's promotion of a learner. It has no URLs.
    package static func isPromotion(_ context: [UInt8]) -> Bool { isSet("isPromote", in: context) }

    /// Returns the context of the addition of a learner of the v3 API. `maxLearners` is kvd's.
    static func context(ofLearner member: Member, learnersMax: Int) -> [UInt8] {
        var object = peerObject(member)
        object.flag("isLearner", true)
        if learnersMax != 1 { object.number("maxLearners", UInt64(clamping: learnersMax)) }
        return object.bytes
    }

    static func learnersMax(_ context: [UInt8]) -> Int {
        guard let object = try? JSONValue(parsing: context), object["maxLearners"] != nil,
            let count = try? object.unsigned("maxLearners")
        else { return 1 }
        return Int(clamping: count)
    }

    static func context(ofPromoted id: MemberID) -> [UInt8] {
        var object = peerObject(Member(id: id, peerURLs: []))
        object.flag("isPromote", true)
        return object.bytes
    }

    package static func raftAttributes(peerURLs: [String], isLearner: Bool = false) -> [UInt8] {
        var object = JSONObject()
        object.strings("peerURLs", peerURLs)
        if isLearner { object.flag("isLearner", true) }
        return object.bytes
    }

    package static func isLearner(raftAttributes bytes: [UInt8]) -> Bool {
        isSet("isLearner", in: bytes)
    }

    private static func isSet(_ name: String, in bytes: [UInt8]) -> Bool {
        (try? JSONValue(parsing: bytes))?[name] == .bool(true)
    }

    /// Returns the peer URLs in a `raftAttributes` value.
    package static func peerURLs(fromRaftAttributes bytes: [UInt8]) throws(JSONError) -> [String] {
        try JSONValue(parsing: bytes).strings("peerURLs")
    }

    package static func attributes(_ attributes: MemberAttributes) -> [UInt8] {
        var object = JSONObject()
        add(attributes.name, attributes.clientURLs, to: &object)
        return object.bytes
    }

    package static func attributes(from bytes: [UInt8]) throws(JSONError) -> MemberAttributes {
        let object = try JSONValue(parsing: bytes)
        return MemberAttributes(
            name: try object.string("name"), clientURLs: try object.strings("clientURLs"))
    }

    /// Returns the body of the peer port's `GET /members`, with its newline.
    package static func peerList(_ members: [Member]) -> [UInt8] {
        JSONObject.list(members.sorted { $0.id < $1.id }.map(recordObject)) + newline
    }

    /// Returns a value of the bucket `members` in etcd 3's database.
    package static func record(_ member: Member) -> [UInt8] { recordObject(member).bytes }

    private static func recordObject(_ member: Member) -> JSONObject {
        var object = peerObject(member)
        if member.isListedAsLearner { object.flag("isLearner", true) }
        return object
    }

    /// Returns the value of `downgrade` in the bucket `cluster` of etcd 3's database.
    package static func downgrade(to target: SemanticVersion) -> [UInt8] {
        var object = JSONObject()
        object.string("target-version", "\(target)")
        object.flag("enabled", true)
        return object.bytes
    }

    package static func downgradeTarget(in bytes: [UInt8]) -> SemanticVersion? {
        guard isSet("enabled", in: bytes) else { return nil }
        return (try? JSONValue(parsing: bytes).string("target-version")).flatMap {
            SemanticVersion($0)
        }
    }

    /// Returns the learners in the value of `confState` in the bucket `meta` of etcd 3's database.
    package static func learners(inConfState bytes: [UInt8]) -> [MemberID] {
        guard case .array(let ids)? = (try? JSONValue(parsing: bytes))?["learners"] else {
            return []
        }
        return ids.compactMap { if case .number(let text) = $0 { UInt64(text) } else { nil } }
            .map { MemberID($0) }
    }

    package static func members(fromPeerList bytes: [UInt8]) throws(JSONError) -> [Member] {
        guard case .array(let elements) = try JSONValue(parsing: bytes) else {
            throw JSONError(.wrongType(expected: "a list of members", field: "members"), at: 0)
        }
        var members: [Member] = []
        for element in elements {
            var member = try member(element)
            member.isEtcdLearner = element["isLearner"] == .bool(true)
            members.append(member)
        }
        return members.sorted { $0.id < $1.id }
    }

    /// Returns the body of `GET /v2/members`, with its newline.
    package static func clientList(_ members: [Member]) -> [UInt8] {
        var object = JSONObject()
        object.objects("members", members.sorted { $0.id < $1.id }.map(clientObject))
        return object.bytes + newline
    }

    /// Returns the body of an answer with a single member (`/v2/members/leader`, POST), with its
    /// newline.
    package static func clientMember(_ member: Member) -> [UInt8] {
        clientObject(member).bytes + newline
    }

    /// Returns the URLs in the body of `POST /v2/members` or `PUT /v2/members/ID`, not yet
    /// validated.
    package static func peerURLs(fromRequest bytes: [UInt8]) throws(JSONError) -> [String] {
        let body = try JSONValue(parsing: bytes)
        if body == .null { return [] }
        guard case .object = body else {
            throw JSONError(.wrongType(expected: "an object", field: "body"), at: 0)
        }
        return try body.strings("peerURLs")
    }

    private static let newline = [UInt8(ascii: "\n")]

    private static func peerObject(_ member: Member) -> JSONObject {
        var object = JSONObject()
        object.number("id", member.id.rawValue)
        object.strings("peerURLs", member.peerURLs)
        add(member.name, member.clientURLs, to: &object)
        return object
    }

    private static func add(_ name: String, _ clientURLs: [String], to object: inout JSONObject) {
        if !name.isEmpty { object.string("name", name) }
        if !clientURLs.isEmpty { object.strings("clientURLs", clientURLs) }
    }

    private static func clientObject(_ member: Member) -> JSONObject {
        var object = JSONObject()
        object.string("id", "\(member.id)")
        object.string("name", member.name)
        object.strings("peerURLs", member.peerURLs)
        object.strings("clientURLs", member.clientURLs)
        return object
    }

    private static func member(_ object: JSONValue) throws(JSONError) -> Member {
        guard case .object = object else {
            throw JSONError(.wrongType(expected: "a member object", field: "member"), at: 0)
        }
        return Member(
            id: MemberID(try object.unsigned("id")), peerURLs: try object.strings("peerURLs"),
            name: try object.string("name"), clientURLs: try object.strings("clientURLs"))
    }
}
