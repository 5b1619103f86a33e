/// Spaces out attempts to poll that keep missing, so that they waste next to no processor time.
package struct PollBackoff {
    private static let missesMax = 3
    private static let passesMax = 1024

    private var missCount = 0
    /// Occasions without polling before the next attempt, and their number after the next miss.
    private var passCount = 0
    private var nextPassCount = 1

    package init() {}

    /// Returns whether to poll on this occasion.
    package mutating func attempts() -> Bool {
        guard passCount > 0 else { return true }
        passCount -= 1
        return false
    }

    package mutating func hit() { (missCount, nextPassCount) = (0, 1) }

    package mutating func missed() {
        missCount += 1
        guard missCount >= Self.missesMax else { return }
        passCount = nextPassCount
        nextPassCount = min(nextPassCount * 2, Self.passesMax)
    }
}
