import Cluster
import MemberEngine
import NIOCore
import PeerTransport
import RaftModel
import StateMachine
import V3API
import V3Model

/// Serves the calls that etcds 3 send to their leader. Used on the engine's event loop.
///
/// A 404 ends a lease for its client, so only a leader that a quorum has confirmed sends one.
final class EtcdFollowers {
    typealias Completion = (EtcdCall.Response) -> Void

    private static let patience = TimeAmount.seconds(1)

    private let engine: Engine
    private let wake: () -> Void
    private let eventLoop: any EventLoop
    private var verifier: TokenVerifier
    /// A connection has one call at a time, which limits these.
    private var waiting: [UInt64: (Int64?) -> Void] = [:]
    private var lastNumber: UInt64 = 0

    /// - Parameter wake: requests a turn of the engine.
    init(
        _ engine: Engine, _ authenticator: Authenticator, _ eventLoop: any EventLoop,
        wake: @escaping () -> Void
    ) {
        (self.engine, self.eventLoop, self.wake) = (engine, eventLoop, wake)
        verifier = TokenVerifier(authenticator)
    }

    func answered(_ number: UInt64, with answer: Int64?) {
        waiting.removeValue(forKey: number)?(answer)
    }

    private func ask(
        _ question: LeaderQuestion, _ then: @escaping Completion, next: @escaping (Int64) -> Void
    ) {
        guard engine.isLeader else { return then(.init(500, text: "not a primary lessor")) }
        lastNumber += 1
        let number = lastNumber
        waiting[number] = { answer in
            guard let answer else {
                return then(.init(408, text: "timed out waiting for a quorum"))
            }
            answer == LeaderQuestion.noLease
                ? then(.init(404, text: "lease not found")) : next(answer)
        }
        eventLoop.assumeIsolated().scheduleTask(in: Self.patience) { [weak self] in
            self?.answered(number, with: nil)
        }
        let batch = QuestionBatch(asker: .none, number: number, questions: [question])
        engine.receive([batch.message(to: engine.memberID, term: engine.term)])
        wake()
    }

    // MARK: Leases

    private static let malformed = EtcdCall.Response(400, text: "error unmarshalling request")

    func renewLease(_ call: EtcdCall, then: @escaping Completion) {
        guard let id = try? LeaseKeepAliveRequest.decode(call.body).id else {
            return then(Self.malformed)
        }
        ask(.renewLease(id), then) { ttl in
            then(.init(200, LeaseKeepAliveResponse(id: id, ttl: ttl).encoded()))
        }
    }

    func timeOfLease(_ call: EtcdCall, then: @escaping Completion) {
        guard let request = try? LeaseEnvelope<LeaseTimeToLiveRequest>.decode(call.body).content
        else { return then(Self.malformed) }
        ask(.timeOfLease(request.id), then) { [engine] seconds in
            // etcd needs a header that is not empty, and fills in its own revision.
            var response = LeaseTimeToLiveResponse(
                header: ResponseHeader(raftTerm: engine.term), id: request.id, ttl: seconds,
                grantedTTL: engine.state.lease(request.id)?.ttl ?? 0)
            if request.keys { response.keys = engine.state.keys(ofLease: request.id) }
            then(.init(200, LeaseEnvelope(response).encoded()))
        }
    }

    // MARK: Promotions

    func promote(_ id: MemberID, _ call: EtcdCall, then: @escaping Completion) {
        do throws(V3Error) { try verifier.authorizeRoot(call.token, in: engine.state) } catch {
            return then(.init(500, text: error.message))
        }
        guard let member = engine.membership.enrolled(id) else {
            return then(.init(404, text: "membership: ID not found"))
        }
        // The sender tells these two by their texts.
        guard member.isListedAsLearner else {
            return then(.init(412, text: "membership: can only promote a learner member"))
        }
        ask(.isCaughtUp(id), then) { [self] isCaughtUp in
            guard isCaughtUp == 1 else {
                return then(.init(412, text: V3Error.learnerNotReady.message))
            }
            engine.promoteForEtcd(id)
            wake()
            awaitPromotion(of: id, until: .now() + .seconds(3), then: then)
        }
    }

    private func awaitPromotion(
        of id: MemberID, until deadline: NIODeadline, then: @escaping Completion
    ) {
        guard engine.membership[id] == nil else {
            return then(.init(200, MemberJSON.peerList(engine.membership.listed)))
        }
        guard .now() < deadline else { return then(.init(500, text: V3Error.timedOut.message)) }
        eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(10)) { [self] in
            awaitPromotion(of: id, until: deadline, then: then)
        }
    }
}
