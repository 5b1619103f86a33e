package import Models

/// Carries out a scenario.
protocol World: AnyObject {
    var scenario: Scenario { get }
    var step: UInt64 { get }
    var now: Int64 { get }
    var fingerprint: UInt64 { get }
    var coverage: Coverage { get }
    var trace: Trace { get }

    func run() throws(Violation)
}

/// The result of running a scenario once.
package struct Run: Sendable {
    package var scenario: Scenario
    package var violation: Violation?
    package var steps: UInt64
    package var virtualNanoseconds: Int64
    package var fingerprint: UInt64
    package var coverage: Coverage
    /// The last lines of the trace; empty if none was kept.
    package var trace: [String]

    /// - Parameters notes, messages: how many the trace keeps.
    package init(_ scenario: Scenario, notes: Int = 0, messages: Int = 0) {
        let trace = Trace(notes: notes, messages: messages)
        let simulator: any World =
            if scenario.profile.has(.histories) {
                Site(scenario, trace: trace)
            } else if scenario.profile.has(.etcdPeers) {
                MixedSite(scenario, trace: trace)
            } else {
                Simulator(scenario, trace: trace)
            }
        var violation: Violation?
        do throws(Violation) { try simulator.run() } catch { violation = error }
        self.init(simulator, violation)
    }

    private init(_ simulator: any World, _ violation: Violation?) {
        scenario = simulator.scenario
        self.violation = violation
        (steps, virtualNanoseconds) = (simulator.step, simulator.now)
        (fingerprint, coverage) = (simulator.fingerprint, simulator.coverage)
        trace = simulator.trace.lines
    }
}
