package import Cluster
package import RaftModel
package import V3Model
import V3Store

/// A command that a member proposes on its own behalf.
///
/// Each but `v3` and `announce` is a request of the v2 API, so that an etcd 2.3 can apply it.
package enum ClusterCommand {
    /// Carries the leader's time, by which keys expire. With a `stepEnd`, they expire only up to
    /// that earlier time. It can also name the history.
    case sync(time: Int64, WallStamp, stepEnd: Int64? = nil, naming: ClusterHistory? = nil)
    case publish(MemberID, MemberAttributes)
    case setVersion(SemanticVersion)
    /// Adds or updates a learner, unless another change of it comes first.
    case setLearner(MemberID, context: [UInt8], replacing: Member?)
    case removeLearner(MemberID)
    case reportHash(HashReport)
    /// Records the `V2Closure`.
    case closeV2
    /// Changes nothing. It marks a position in the log.
    case barrier
    /// Runs with all rights. It must not be proposed before v3 is on.
    case v3(V3Command)
    /// Has an effect only in a shared log.
    case announce(EtcdAnnouncement)

    package func entryData(id: UInt64) -> [UInt8] {
        if case .v3(let command) = self {
            return Proposal(.v3(V3Entry(command, by: .member))).entryData(id: id)
        }
        if case .announce(let announcement) = self { return announcement.entryData(id: id) }
        return request.withView { view in
            var view = view
            view.id = id
            if case .sync(let time, let stamp, let stepEnd, _) = self {
                view.time = time
                stamp.write(into: &view)
                if let stepEnd { view.limitExpiry(to: stepEnd) }
            }
            return view.encoded()
        }
    }

    private var request: Request {
        switch self {
        case .sync(_, _, _, let history):
            return Request(method: .sync, path: [], value: Array((history?.text ?? "").utf8))
        case .publish(let member, let attributes):
            return Self.put(StorePath.attributes(member), MemberJSON.attributes(attributes))
        case .setVersion(let version):
            return Self.put(StorePath.version, Array(version.description.utf8))
        case .setLearner(let id, let context, let old):
            var request = Self.put(StorePath.learner(id), context)
            if let old {
                request.previousValue = MemberJSON.context(old)
            } else {
                request.previousExists = false
            }
            return request
        case .removeLearner(let id): return Self.put(StorePath.learner(id), Learner.removedValue)
        case .closeV2: return Self.put(StorePath.v2Closed, [])
        case .reportHash(let report): return report.request
        case .v3, .announce: preconditionFailure("`entryData` encodes it")
        case .barrier:
            var request = Request(method: .quorumGet, path: Array(StorePath.keys.utf8))
            request.quorum = true
            return request
        }
    }

    private static func put(_ path: String, _ value: [UInt8]) -> Request {
        Request(method: .put, path: Array(path.utf8), value: value)
    }

    /// Returns the member and the request id of a `publish`, or nil for any other entry.
    package static func publication(in entry: Entry) -> (member: MemberID, id: UInt64)? {
        guard entry.kind == .normal else { return nil }
        return entry.data.withUnsafeBytes { bytes in
            guard let view = try? RequestView.decode(bytes), view.method == .put,
                let member = StorePath.memberPublished(
                    at: String(decoding: view.path, as: UTF8.self))
            else { return nil }
            return (member, view.id)
        }
    }
}
