/// A kind of abuse.
package struct Scenario: Sendable {
    package let name: String
    /// A description for the table.
    package let purpose: String
    package var flags: [String] = []
    /// Writes keys that the scenario needs.
    package var prepare: @Sendable (ServerUnderAttack) throws -> Void = { _ in }
    /// The time within which kvd has to close all connections itself, or nil if it does not have
    /// to.
    package var endsWithin: Duration?
    package var onslaughts: @Sendable (ServerUnderAttack, Scale) throws -> [AttackGroup]
    /// Checks kvd after the attack. Returns a description of the failure, or nil.
    package var check: @Sendable (ServerUnderAttack) throws -> String? = { _ in nil }

    /// The size of the attack. Tests run a part of what `kvd-abuse` does.
    package struct Scale: Sendable {
        package let divisor: Int

        package static let full = Scale(divisor: 1)

        package init(divisor: Int) { self.divisor = divisor }

        /// Returns an onslaught with at least one connection for each script.
        func onslaught(_ scripts: [Script], count: Int, rate: Int) -> AttackGroup {
            AttackGroup(scripts, count: max(scripts.count, count / divisor), rate: rate)
        }
    }

    package static func named(_ name: String) -> Scenario? { all.first { $0.name == name } }

    package static let all: [Scenario] =
        waiting + watching + nonsense + oversized + unknownSenders
}
