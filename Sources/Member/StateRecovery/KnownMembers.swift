package import Cluster
package import Storage
package import StorageIO

/// A data dir's member, and the members that its files name.
package struct KnownMembers {
    package let identity: WALMetadata
    package let membership: Membership

    /// The other members.
    package var peers: [Member] { membership.listed.filter { $0.id != identity.memberID } }
}

extension KnownMembers {
    /// Reads the newest intact snapshot, and the log up to its first damage. Changes no file.
    package init<IO: FileStorage>(
        beforeDamageIn directory: DataDirectory<IO>, _ options: Recovery<IO>.Options
    ) throws(RecoveryError) {
        self = try Salvage.members(in: directory, options)
    }
}
