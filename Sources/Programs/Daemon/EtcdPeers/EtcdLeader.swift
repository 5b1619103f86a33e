import MemberEngine
import PeerTransport
import RaftModel
import StateMachine
import V3Model

/// Puts `LeaderQuestion`s to a leader that is an etcd 3, each as a call of its own. Used on the
/// engine's event loop.
final class EtcdLeader {
    /// The revisions that a learner may lack.
    private static let lagMax: Int64 = 1000

    private let engine: Engine
    private let peers: PeerTransport
    /// The engine repeats a batch while it waits.
    private var open: Set<[UInt64]> = []

    init(_ engine: Engine, _ peers: PeerTransport) { (self.engine, self.peers) = (engine, peers) }

    /// Calls `then` only if all questions get an answer.
    func ask(_ batch: QuestionBatch, of leader: MemberID, then: @escaping ([Int64]) -> Void) {
        let key = [leader.rawValue, batch.number]
        guard !batch.questions.isEmpty, open.insert(key).inserted else { return }
        var answers = [Int64?](repeating: nil, count: batch.questions.count)
        var openCount = answers.count
        for (place, question) in batch.questions.enumerated() {
            ask(question, of: leader) { [self] answer in
                (answers[place], openCount) = (answer, openCount - 1)
                guard openCount == 0 else { return }
                open.remove(key)
                if !answers.contains(nil) { then(answers.compactMap(\.self)) }
            }
        }
    }

    private func ask(
        _ question: LeaderQuestion, of leader: MemberID, then: @escaping (Int64?) -> Void
    ) {
        switch question {
        case .renewLease(let id):
            let call = EtcdCall(.renewLease, body: LeaseKeepAliveRequest(id: id).encoded())
            peers.send(call, to: leader) { response in
                then(Self.seconds(in: response) { try LeaseKeepAliveResponse.decode($0).ttl })
            }
        case .timeOfLease(let id):
            let request = LeaseEnvelope(LeaseTimeToLiveRequest(id: id))
            peers.send(EtcdCall(.timeOfLease, body: request.encoded()), to: leader) { response in
                then(
                    Self.seconds(in: response) {
                        try LeaseEnvelope<LeaseTimeToLiveResponse>.decode($0).content.ttl
                    })
            }
        case .isCaughtUp(let learner):
            // etcd's own call needs the user's token, which a certificate lacks. A member has a
            // hash only for revisions that it has applied.
            let space = engine.state.v3Space
            let recent = max(1, space.compactRevision + 1, space.revision - Self.lagMax)
            peers.send(KeyHash.call(at: min(recent, space.revision)), to: learner) {
                then(KeyHash($0) == nil ? 0 : 1)
            }
        }
    }

    private static func seconds(
        in response: EtcdCall.Response?, _ decode: ([UInt8]) throws -> Int64
    ) -> Int64? {
        guard let response else { return nil }
        guard response.status != 404 else { return LeaderQuestion.noLease }
        return response.status == 200 ? (try? decode(response.body)).map { max(0, $0) } : nil
    }
}

/// The body of `/leases/internal`, in both directions.
struct LeaseEnvelope<Content: WireMessage>: WireMessage {
    var content: Content

    init(_ content: Content) { self.content = content }
    init() { content = Content() }

    mutating func describe(to fields: inout FieldCoder) { fields.field(1, "content", &content) }
}
