import TextFormats

/// A version of the form `major.minor.patch`, as in etcd's headers and `/0/version`.
///
/// A pre-release or build suffix (`3.0.0-beta.0+git`) is dropped, because the 2.x protocol uses
/// only major and minor.
package struct SemanticVersion: Hashable, Comparable, Sendable, CustomStringConvertible {
    package var major: Int
    package var minor: Int
    package var patch: Int

    package init(_ major: Int, _ minor: Int, _ patch: Int = 0) {
        precondition(major >= 0 && minor >= 0 && patch >= 0, "a version has no negative part")
        (self.major, self.minor, self.patch) = (major, minor, patch)
    }

    /// Parses `2.3.8`. Returns nil for anything else, such as `not_decided` or `2.3`.
    package init?(_ text: some StringProtocol) {
        let core = text.prefix { $0 != "-" && $0 != "+" }
        let parts = core.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 3 else { return nil }
        var numbers: [Int] = []
        for part in parts {
            // `Int` also accepts a sign.
            guard part.utf8.allSatisfy(\.isASCIIDigit), let number = Int(part) else { return nil }
            numbers.append(number)
        }
        self.init(numbers[0], numbers[1], numbers[2])
    }

    package var description: String { "\(major).\(minor).\(patch)" }

    /// The form in etcd's log lines, such as `2.3`.
    package var majorMinor: String { "\(major).\(minor)" }

    /// The version with patch 0, the form in which cluster versions are stored and compared.
    package var withoutPatch: SemanticVersion { SemanticVersion(major, minor) }

    package static func < (a: SemanticVersion, b: SemanticVersion) -> Bool {
        (a.major, a.minor, a.patch) < (b.major, b.minor, b.patch)
    }
}

extension SemanticVersion {
    /// The etcd release that kvd reports to clients and peers.
    package static let served = SemanticVersion(2, 3, 8)
    /// The lowest cluster version that kvd and etcd 2.3 support.
    package static let minimumCluster = SemanticVersion(2, 2, 0)
    /// The version of a member that does not send any: 2.0 has no such headers.
    package static let unstated = SemanticVersion(2, 0, 0)
}
