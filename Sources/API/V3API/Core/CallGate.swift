internal import ClientPort
internal import GRPCServer
internal import MemberEngine
internal import NIOCore
internal import Platform
internal import V3Model

/// Holds all calls of a member that has not caught up, so that no service sees its old users, size,
/// role or lack of a leader. Only `Status` passes, because it has to say what is wrong.
///
///     standing    a watch with `hasleader`    other calls
///     behind      waits                       wait for the request timeout
///     alone       waits                       pass; `WriteCheck` holds the writes that it must
///     caughtUp    passes                      pass
struct CallGate {
    private static let exempt = "/etcdserverpb.Maintenance/Status"
    /// Clients do not open these streams again after "no leader".
    private static let watches = ["/etcdserverpb.Watch/Watch", "/v3electionpb.Election/Observe"]
    /// A starting etcd takes no connection, and gRPC's clients wait so many nanoseconds for one. A
    /// watch that times out then is opened again, maybe on another member.
    private static let watchPatience: Int64 = 20_000_000_000
    private static let pause = TimeAmount.milliseconds(100)

    private struct HeldCall {
        let call: any Call
        let isWatch: Bool
        /// In monotonic nanoseconds.
        let deadline: Int64
        let start: () -> Void
    }

    unowned let v3: V3Loop

    /// Returns the methods, with the gate in front of them.
    func guarding(_ methods: [String: Method]) -> [String: Method] {
        var guarded = methods
        for (path, method) in methods where path != Self.exempt {
            let isWatch = Self.watches.contains(path)
            guarded[path] = method.guarded(
                passes: { call, _ in admits(call, isWatch: isWatch) },
                hold: { hold($0, isWatch: isWatch, start: $1) })
        }
        return guarded
    }

    private func admits(_ call: any Call, isWatch: Bool) -> Bool {
        switch v3.engine.standing {
        case .behind: false
        case .alone: !(isWatch && call.metadata.requiresLeader)
        case .caughtUp: true
        }
    }

    private func hold(_ call: any Call, isWatch: Bool, start: @escaping () -> Void) {
        let timeout = v3.member.configuration.requestTimeout.inNanoseconds
        let deadline = v3.loop.clock.monotonic + (isWatch ? Self.watchPatience : timeout)
        wait(HeldCall(call: call, isWatch: isWatch, deadline: deadline, start: start))
    }

    /// The engine limits the number of calls that wait.
    private func wait(_ held: HeldCall) {
        v3.engine.whenReadable(ticket: v3.ticket { resume(held, after: $0) })
    }

    private func resume(_ held: HeldCall, after outcome: Outcome) {
        guard held.call.isOpen else { return }
        guard !admits(held.call, isWatch: held.isWatch) else { return held.start() }
        let hasTime = v3.loop.clock.monotonic < held.deadline
        switch outcome {
        case .refused(.timedOut) where hasTime && held.isWatch: wait(held)
        case .refused(.mayLackWrites) where hasTime && held.isWatch: wait(held)
        case .refused(let refusal): held.call.finish(V3Error(refusal))
        case _ where hasTime: v3.schedule(in: Self.pause) { wait(held) }
        default: held.call.finish(V3Error.timedOut)
        }
    }
}
