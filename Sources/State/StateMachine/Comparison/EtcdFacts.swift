package import Cluster
internal import RaftModel
package import V3Model

/// What an etcd 3 tells about its state without a login, and without reading its keys.
package struct EtcdFacts: Equatable, Sendable {
    package var revision: Int64
    package var authRevision: UInt64
    /// The names of the kinds that are raised, in order.
    package var alarms: [String]
    /// ID, peer URLs and role of each, as etcd lists them.
    package var members: [String]

    package init(revision: Int64, authRevision: UInt64, alarms: Set<AlarmType>, members: [Member]) {
        (self.revision, self.authRevision) = (revision, max(1, authRevision))
        self.alarms = alarms.map { $0 == .corrupt ? "CORRUPT" : "NOSPACE" }.sorted()
        self.members = members.map {
            "\($0.id)=\($0.peerURLs.sorted().joined(separator: ","))"
                + ($0.isListedAsLearner ? " (learner)" : "")
        }.sorted()
    }
}

/// An etcd's facts, and its indices at about that time. It does not read them all at once.
package struct EtcdSample: Sendable {
    package let facts: EtcdFacts
    package let appliedIndex: UInt64
    /// No earlier sample can have the facts of a later entry.
    package let commitIndex: UInt64

    package init(_ facts: EtcdFacts, appliedIndex: UInt64, commitIndex: UInt64) {
        (self.facts, self.appliedIndex) = (facts, appliedIndex)
        self.commitIndex = max(appliedIndex, commitIndex)
    }
}

/// The result of comparing an `EtcdSample` with this member's facts at the same index.
package enum SampleFinding: Equatable, Sendable {
    case equal
    /// This member has no record of that index.
    case unknown
    /// Only the revisions are apart, as they are if the etcd was applying writes.
    case offset(Int64)
    /// Other facts are apart. The next sample decides.
    case doubtful
    /// The texts name both values.
    case otherRevision(String)
    case otherSettings(String)

    package var difference: String? {
        switch self {
        case .otherRevision(let text), .otherSettings(let text): text
        case .equal, .unknown, .offset, .doubtful: nil
        }
    }
}
