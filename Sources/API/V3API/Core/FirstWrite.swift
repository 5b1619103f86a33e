internal import ClientPort
internal import MemberEngine
internal import NIOCore
internal import StateMachine
internal import V3Model

/// Switches v3 on before the cluster's first write, and holds the writes of one event loop until
/// then.
///
///     linearizable read ─▶ still off? ─▶ propose the switch ─▶ the writes go on
///                                          └─ a member is unheard: wait, and again
///
/// The read comes first, so that the engine judges by the present members.
final class FirstWrite {
    private static let heldMax = 4096
    /// Members that were started together connect within this time.
    private static let (pause, attemptsMax) = (TimeAmount.milliseconds(100), 30)

    private unowned let v3: V3Loop
    private var held: [(V3Error?) -> Void] = []

    init(_ v3: V3Loop) { self.v3 = v3 }

    /// Calls `then` with nil once v3 is on.
    func wait(_ then: @escaping (V3Error?) -> Void) {
        guard held.count < Self.heldMax else { return then(.tooManyRequests) }
        held.append(then)
        if held.count == 1 { attempt(1) }
    }

    private func attempt(_ number: Int) {
        let read = v3.ticket { [self] outcome in
            if case .refused(let refusal) = outcome { return release(V3Error(refusal)) }
            guard !v3.outline.takesWrites else { return release(nil) }
            let ticket = v3.ticket { [self] in proposed($0, attempt: number) }
            v3.engine.propose(Proposal(.v3Switch), ticket: ticket)
        }
        v3.engine.readLinearizably(ticket: read)
    }

    private func proposed(_ outcome: Outcome, attempt number: Int) {
        guard case .refused(let refusal) = outcome else { return release(nil) }
        guard case .memberUnheard = refusal, number < Self.attemptsMax else {
            return release(V3Error(refusal))
        }
        v3.schedule(in: Self.pause) { [self] in attempt(number + 1) }
    }

    private func release(_ error: V3Error?) {
        for then in exchange(&held, with: []) { then(error) }
    }
}
