package import Models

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
        let simulator = Simulator(scenario, trace: Trace(notes: notes, messages: messages))
        var violation: Violation?
        do throws(Violation) { try simulator.run() } catch { violation = error }
        self.init(simulator, violation)
    }

    private init(_ simulator: Simulator, _ violation: Violation?) {
        scenario = simulator.scenario
        self.violation = violation
        (steps, virtualNanoseconds) = (simulator.step, simulator.now)
        (fingerprint, coverage) = (simulator.fingerprint, simulator.coverage)
        trace = simulator.trace.lines
    }
}
