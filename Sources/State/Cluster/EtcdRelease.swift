/// A release of etcd 3 with which kvd can share a log.
package struct EtcdRelease: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The checks that only some releases make when they apply an entry.
    package struct Rules: Hashable, Sendable {
        package let checksNestedRights: Bool
        /// `prev_kv` and the lease of a put in a transaction need rights.
        package let checksPutDetails: Bool
        package let refusesNestedPutWithoutSpace: Bool
    }

    package static let supportedText = "3.5.16 to 3.7"
    /// The first minor version that has no v2 store, and ends at a v2 entry.
    package static let firstWithoutV2 = SemanticVersion(3, 6)

    package let version: SemanticVersion
    /// False for the rules of kvd up to 0.4.2. Those lack the order of permissions, updated
    /// learners, alarm effects and negative revisions. A log keeps them until an etcd is heard,
    /// because kvds that are alone with it must apply all of it alike.
    package var isExact = true

    /// Returns nil for a release beside which kvd has not been run.
    package init?(_ version: SemanticVersion) {
        guard version >= SemanticVersion(3, 5, 16), Self.canShare(clusterVersion: version) else {
            return nil
        }
        self.version = version
    }

    package static func canShare(clusterVersion version: SemanticVersion) -> Bool {
        version.major == 3 && (5...7).contains(version.minor)
    }

    package var rules: Rules {
        Rules(
            checksNestedRights: isAtLeast(28, 9, 0), checksPutDetails: isAtLeast(30, 11, 0),
            refusesNestedPutWithoutSpace: isAtLeast(33, 14, 1))
    }

    /// Whether only the last change of the alarms counts until a restart.
    package var obeysLastAlarm: Bool { isExact && waivesRightsUnderAlarms }

    package var waivesRightsUnderAlarms: Bool { version.minor < 6 }

    /// See `Member.isListedAsVoter`.
    package var forgetsUpdatedLearners: Bool { isExact && !isAtLeast(31, 12, 0) }

    /// Takes a patch release of 3.5, of 3.6 and of 3.7.
    private func isAtLeast(_ patches: Int...) -> Bool {
        version.patch >= patches[version.minor - 5]
    }

    package var description: String { version.description }

    package static func < (a: EtcdRelease, b: EtcdRelease) -> Bool { a.version < b.version }
}

extension EtcdRelease {
    /// The form in files: `3.5.30+exact`. Earlier versions ignore all from the plus on.
    package var text: String { description + (isExact ? "+exact" : "") }

    package init?(text: String) {
        guard let version = SemanticVersion(text) else { return nil }
        self.init(version)
        isExact = text.split(separator: "+").contains("exact")
    }
}
