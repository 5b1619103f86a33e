/// The entry by which a cluster continues the v3 state of an etcd 3.
///
/// Each member imports that state from its own database, at an index of its own. A member may also
/// lack it, and a kvd before 0.3 may have continued the cluster without it. So the log decides. A
/// leader with an imported state proposes this entry once it knows that no member runs etcd. In a
/// cluster that has shared its log with etcds, only an operator does: see `SharedLog`.
///
///     the first of these in the log          member with the import     member without it
///     this entry                             goes on                    fetches the leader's state
///     cluster version 2.x, or v3's switch    stops, unless it is empty  goes on
///
/// All v3 entries before it are etcd's, and all after it are kvd's. Later ones have no effect.
package enum EtcdAdoption {
    package static let entryData: [UInt8] = [0x12, 5] + "ADOPT".utf8
}

/// A member and its cluster differ in whether they continue the v3 state of an etcd 3.
package enum EtcdDataConflict: Equatable, Sendable, CustomStringConvertible {
    case missingHere
    case abandonedByCluster

    package var description: String {
        switch self {
        case .missingHere: "the cluster continues etcd's v3 data, which this member does not have"
        case .abandonedByCluster:
            "the cluster continued without etcd's v3 data, which this member has"
        }
    }
}
