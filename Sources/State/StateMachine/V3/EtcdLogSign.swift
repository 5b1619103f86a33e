internal import Cluster
package import RaftModel
internal import V3Model

/// What an entry says about the v3 data of an etcd 3: see `EtcdAdoption`.
package enum EtcdLogSign {
    /// A request that may change keys, leases, alarms or users.
    case v3Write
    case adopted
    /// A kvd has continued the cluster without them.
    case abandoned

    /// Returns nil if the entry says nothing.
    package init?(_ entry: Entry) {
        guard entry.kind == .normal else { return nil }
        switch LogCommand(entry.data) {
        case .adoption: self = .adopted
        case .v3Switch: self = .abandoned
        case .v2 where Self.setsVersionOfKvd(entry.data): self = .abandoned
        case .v3 where Self.writes(entry.data): self = .v3Write
        case .empty, .v2, .v3: return nil
        }
    }

    private static func setsVersionOfKvd(_ data: [UInt8]) -> Bool {
        data.withUnsafeBytes { bytes in
            guard let view = try? RequestView.decode(bytes), view.method == .put,
                view.path.elementsEqual(StorePath.version.utf8),
                let version = SemanticVersion(String(decoding: view.value, as: UTF8.self))
            else { return false }
            return !ClusterVersion.isOfEtcd3(version)
        }
    }

    private static func writes(_ data: [UInt8]) -> Bool {
        switch try? V3Entry.decode(data).command {
        case nil, .other?, .auth(.authenticate)?: false
        case .alarm(let request)?: request.action != .get
        default: true
        }
    }
}
