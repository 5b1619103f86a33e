/// How much a member has to give up, so that its log and its next snapshot fit on the volume.
package enum SpacePressure: Comparable, Sendable {
    case none
    /// Older snapshots and released segments go.
    case short
    /// So does what followers and a failing archive wait for, and etcd's imported database.
    case tight
}
