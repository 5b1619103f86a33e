package enum AlarmType: Int32, WireEnum {
    case none, noSpace, corrupt
    case unknown = -1

    package static let names = ["NONE", "NOSPACE", "CORRUPT"]
}

package struct AlarmRequest: WireMessage {
    package enum Action: Int32, WireEnum {
        case get, activate, deactivate
        case unknown = -1

        package static let names = ["GET", "ACTIVATE", "DEACTIVATE"]
    }

    package var action: Action
    package var memberID: UInt64
    package var alarm: AlarmType

    package init(action: Action = .get, memberID: UInt64 = 0, alarm: AlarmType = .none) {
        self.action = action
        self.memberID = memberID
        self.alarm = alarm
    }

    package init() { self.init(action: .get) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "action", &action)
        fields.field(2, "memberID", &memberID)
        fields.field(3, "alarm", &alarm)
    }
}

package struct AlarmMember: WireMessage {
    package var memberID: UInt64
    package var alarm: AlarmType

    package init(memberID: UInt64 = 0, alarm: AlarmType = .none) {
        self.memberID = memberID
        self.alarm = alarm
    }

    package init() { self.init(memberID: 0) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "memberID", &memberID)
        fields.field(2, "alarm", &alarm)
    }
}

package struct AlarmResponse: WireMessage {
    package var header: ResponseHeader
    package var alarms: [AlarmMember]

    package init(header: ResponseHeader = ResponseHeader(), alarms: [AlarmMember] = []) {
        self.header = header
        self.alarms = alarms
    }

    package init() { self.init(header: ResponseHeader()) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "header", &header)
        fields.field(2, "alarms", repeated: &alarms)
    }
}

package struct DowngradeInfo: WireMessage {
    package var enabled: Bool
    package var targetVersion: String

    package init(enabled: Bool = false, targetVersion: String = "") {
        self.enabled = enabled
        self.targetVersion = targetVersion
    }

    package init() { self.init(enabled: false) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "enabled", &enabled)
        fields.field(2, "targetVersion", &targetVersion)
    }
}

package struct StatusResponse: WireMessage {
    package var header: ResponseHeader
    package var version: String
    package var dbSize: Int64
    package var leader: UInt64
    package var raftIndex: UInt64
    package var raftTerm: UInt64
    package var raftAppliedIndex: UInt64
    package var errors: [String]
    package var dbSizeInUse: Int64
    package var isLearner: Bool
    package var storageVersion: String
    package var dbSizeQuota: Int64
    package var downgradeInfo: DowngradeInfo?

    package init(
        header: ResponseHeader = ResponseHeader(), version: String = "", dbSize: Int64 = 0,
        leader: UInt64 = 0, raftIndex: UInt64 = 0, raftTerm: UInt64 = 0,
        raftAppliedIndex: UInt64 = 0, errors: [String] = [], dbSizeInUse: Int64 = 0,
        isLearner: Bool = false, storageVersion: String = "", dbSizeQuota: Int64 = 0,
        downgradeInfo: DowngradeInfo? = nil
    ) {
        self.header = header
        self.version = version
        self.dbSize = dbSize
        self.leader = leader
        self.raftIndex = raftIndex
        self.raftTerm = raftTerm
        self.raftAppliedIndex = raftAppliedIndex
        self.errors = errors
        self.dbSizeInUse = dbSizeInUse
        self.isLearner = isLearner
        self.storageVersion = storageVersion
        self.dbSizeQuota = dbSizeQuota
        self.downgradeInfo = downgradeInfo
    }

    package init() { self.init(header: ResponseHeader()) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "header", &header)
        fields.field(2, "version", &version)
        fields.field(3, "dbSize", &dbSize)
        fields.field(4, "leader", &leader)
        fields.field(5, "raftIndex", &raftIndex)
        fields.field(6, "raftTerm", &raftTerm)
        fields.field(7, "raftAppliedIndex", &raftAppliedIndex)
        fields.field(8, "errors", repeated: &errors)
        fields.field(9, "dbSizeInUse", &dbSizeInUse)
        fields.field(10, "isLearner", &isLearner)
        fields.field(11, "storageVersion", &storageVersion)
        fields.field(12, "dbSizeQuota", &dbSizeQuota)
        fields.field(13, "downgradeInfo", optional: &downgradeInfo)
    }
}

package struct HashResponse: WireMessage {
    package var header: ResponseHeader
    package var hash: UInt32

    package init(header: ResponseHeader = ResponseHeader(), hash: UInt32 = 0) {
        self.header = header
        self.hash = hash
    }

    package init() { self.init(header: ResponseHeader()) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "header", &header)
        fields.field(2, "hash", &hash)
    }
}

package struct HashKVRequest: WireMessage {
    package var revision: Int64

    package init(revision: Int64 = 0) {
        self.revision = revision
    }

    package init() { self.init(revision: 0) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "revision", &revision)
    }
}

package struct HashKVResponse: WireMessage {
    package var header: ResponseHeader
    package var hash: UInt32
    package var compactRevision: Int64
    package var hashRevision: Int64

    package init(
        header: ResponseHeader = ResponseHeader(), hash: UInt32 = 0, compactRevision: Int64 = 0,
        hashRevision: Int64 = 0
    ) {
        self.header = header
        self.hash = hash
        self.compactRevision = compactRevision
        self.hashRevision = hashRevision
    }

    package init() { self.init(header: ResponseHeader()) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "header", &header)
        fields.field(2, "hash", &hash)
        fields.field(3, "compact_revision", &compactRevision)
        fields.field(4, "hash_revision", &hashRevision)
    }
}

package struct SnapshotResponse: WireMessage {
    package var header: ResponseHeader
    package var remainingBytes: UInt64
    package var blob: [UInt8]
    package var version: String

    package init(
        header: ResponseHeader = ResponseHeader(), remainingBytes: UInt64 = 0, blob: [UInt8] = [],
        version: String = ""
    ) {
        self.header = header
        self.remainingBytes = remainingBytes
        self.blob = blob
        self.version = version
    }

    package init() { self.init(header: ResponseHeader()) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "header", &header)
        fields.field(2, "remaining_bytes", &remainingBytes)
        fields.field(3, "blob", &blob)
        fields.field(4, "version", &version)
    }
}

package struct MoveLeaderRequest: WireMessage {
    package var targetID: UInt64

    package init(targetID: UInt64 = 0) {
        self.targetID = targetID
    }

    package init() { self.init(targetID: 0) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "targetID", &targetID)
    }
}

package struct DowngradeRequest: WireMessage {
    package enum Action: Int32, WireEnum {
        case validate, enable, cancel
        case unknown = -1

        package static let names = ["VALIDATE", "ENABLE", "CANCEL"]
    }

    package var action: Action
    package var version: String

    package init(action: Action = .validate, version: String = "") {
        self.action = action
        self.version = version
    }

    package init() { self.init(action: .validate) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "action", &action)
        fields.field(2, "version", &version)
    }
}

package struct DowngradeResponse: WireMessage {
    package var header: ResponseHeader
    package var version: String

    package init(header: ResponseHeader = ResponseHeader(), version: String = "") {
        self.header = header
        self.version = version
    }

    package init() { self.init(header: ResponseHeader()) }

    package mutating func describe(to fields: inout FieldCoder) {
        fields.field(1, "header", &header)
        fields.field(2, "version", &version)
    }
}

package typealias StatusRequest = EmptyMessage
package typealias DefragmentRequest = EmptyMessage
package typealias HashRequest = EmptyMessage
package typealias SnapshotRequest = EmptyMessage
package typealias DefragmentResponse = HeaderResponse
package typealias MoveLeaderResponse = HeaderResponse
