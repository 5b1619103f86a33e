/// A broken rule.
package struct Violation: Error, Equatable, CustomStringConvertible {
    /// Names the rule. Every run that breaks it uses the same words, so `Shrinker` can tell that a
    /// shorter run fails for the same reason.
    package var rule: String
    package var details: String

    package init(_ rule: String, _ details: String) { (self.rule, self.details) = (rule, details) }

    package var description: String { "\(rule): \(details)" }
}
