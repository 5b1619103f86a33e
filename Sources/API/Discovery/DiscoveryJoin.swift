package import Addresses
package import Cluster
package import RaftModel
import TextFormats

/// The client side of the discovery protocol, without I/O, clock or randomness.
///
///     size ▶ members ▶ register ▶ confirm ▶ size ▶ members ▶ next ▶ next … ▶ complete
///      │        │                                      │
///      │        ├ full before registering              └ full, others were faster
///      │        └ registered by an earlier start of this data dir: continue with waiting
///      └ any server failure: a pause, then again from the size
///
/// The first check keeps a member that comes too late from registering. The second check decides by
/// the order in which the keys were created. Different members of the service may answer, hence
/// `confirm`: it waits until the registration is visible on the member that is asked.
///
/// Improvements over etcd: if the answer to a PUT is lost, the registration is looked up instead of
/// failing the start. An interrupted join is resumed. Events of other keys are ignored. Pauses are
/// limited to about a minute. Source: `reference/discovery.md` §2.
package struct DiscoveryJoin: Sendable {
    /// The member that registers.
    package struct Registrant: Equatable, Sendable {
        package let id: MemberID
        package let name: String
        package let urls: [EndpointURL]
        /// Whether an earlier start from this data dir began to register and did not finish.
        package let mayResume: Bool

        package init(name: String, urls: [EndpointURL], url: ServiceURL, mayResume: Bool) {
            precondition(!urls.isEmpty, "a member has a peer URL")
            self.name = name
            self.urls = urls.sorted()
            id = MemberID(peerURLs: urls.map(\.description), token: url.description)
            self.mayResume = mayResume
        }

        /// The value of the member's key.
        var value: String { urls.map { "\(name)=\($0)" }.joined(separator: ",") }
    }

    /// A request to the discovery service.
    package enum Request: Equatable, Sendable {
        case size
        case members
        case register(MemberID, value: String)
        /// Completes once the server has this member's registration.
        case confirm(MemberID, index: UInt64)
        /// Waits for the token's first event at or after `index`.
        case next(index: UInt64)
    }

    package enum Outcome: Equatable, Sendable {
        case complete(InitialCluster)
        /// These members fill the cluster, or nil if their registrations are malformed.
        case full(InitialCluster?)
        case failed(DiscoveryError)
    }

    package enum Action: Equatable, Sendable {
        case send(Request)
        /// Wait, then call `resume`.
        case pause(seconds: Int)
        case finish(Outcome)
    }

    package struct Step: Equatable, Sendable {
        package var notes: [DiscoveryNote] = []
        package var action: Action
    }

    private enum Phase { case first, second }

    private enum State {
        case idle
        case size(Phase)
        case members(Phase, size: Int)
        case registering
        case confirming
        case waiting(size: Int, found: [RegistryNode], index: UInt64)
        case pausing(Phase)
        case finished
    }

    static let pauseSecondsMax = 64
    private static let failuresBeforeHint = 3

    private let url: ServiceURL
    private let registrant: Registrant?
    private var state = State.idle
    private var failuresCount = 0
    /// A registration was sent without an answer, so it may exist.
    private var isRegistrationInDoubt = false
    /// The index of an answered registration. A listing before it comes from a replica that lags.
    private var registeredIndex: UInt64 = 0

    /// - Parameter registrant: nil for a proxy, which waits for the cluster without registering.
    package init(_ url: ServiceURL, registrant: Registrant?) {
        (self.url, self.registrant) = (url, registrant)
    }

    // MARK: - Events

    package mutating func start() -> Step {
        guard case .idle = state else { preconditionFailure("a join starts once") }
        return askSize(registrant == nil ? .second : .first)
    }

    /// Continues after a pause.
    package mutating func resume() -> Step {
        guard case .pausing(let phase) = state else {
            preconditionFailure("no pause was asked for")
        }
        return askSize(phase)
    }

    /// Handles a connection that could not be opened or was lost.
    package mutating func failed(_ problem: String) -> Step {
        let isWait: Bool
        switch state {
        case .idle, .pausing, .finished: preconditionFailure("nothing was asked")
        case .size(let phase), .members(let phase, _):
            (state, isWait) = (.pausing(phase), false)
        case .registering:
            isRegistrationInDoubt = true
            (state, isWait) = (.pausing(.first), false)
        case .confirming: (state, isWait) = (.pausing(.second), false)
        case .waiting: (state, isWait) = (.pausing(.second), true)
        }
        failuresCount += 1
        let seconds = min(1 << min(failuresCount, 16), Self.pauseSecondsMax)
        let step = isWait ? "waiting for other nodes" : "cluster status check"
        var notes = [
            DiscoveryNote(.error, "error #0: \(problem)"),
            DiscoveryNote(
                .info,
                "\(step): error connecting to \(url.description.quotedAsGo), retrying in "
                    + "\(seconds)s"),
        ]
        if failuresCount == Self.failuresBeforeHint { notes.append(hint) }
        return Step(notes: notes, action: .pause(seconds: seconds))
    }

    /// Added once for each period without answers.
    private var hint: DiscoveryNote {
        DiscoveryNote(
            .warning,
            """
            still no answer from \(url.endpoint). It must be a discovery service, or a running \
            cluster. A member that waits for this cluster itself does not answer
            """)
    }

    package mutating func answered(status: Int, storeIndex: String?, body: [UInt8]) -> Step {
        let answer = RegistryAnswer(status: status, storeIndex: storeIndex, body: body)
        if case .unavailable(let problem) = answer { return failed("\(url): \(problem)") }
        failuresCount = 0
        switch state {
        case .idle, .pausing, .finished: preconditionFailure("nothing was asked")
        case .size(let phase): return handle(size: answer, phase)
        case .members(let phase, let size): return handle(members: answer, phase, size)
        case .registering: return handle(registration: answer)
        case .confirming:
            // If this is an error, the following check reports it.
            return askSize(.second)
        case .waiting(let size, let found, let index):
            return handle(event: answer, size, found, index)
        }
    }

    // MARK: - The steps

    private mutating func askSize(_ phase: Phase) -> Step {
        state = .size(phase)
        return Step(action: .send(.size))
    }

    private mutating func handle(size answer: RegistryAnswer, _ phase: Phase) -> Step {
        guard case .node(_, let node, _, _) = answer else { return fail(answer) }
        guard let size = Int(node.value), size > 0 else { return finish(.sizeIsBad(node.value)) }
        state = .members(phase, size: size)
        return Step(action: .send(.members))
    }

    private mutating func handle(
        members answer: RegistryAnswer, _ phase: Phase, _ size: Int
    ) -> Step {
        guard case .node(_, _, let children, let index) = answer else { return fail(answer) }
        let members = children.filter { !$0.name.hasPrefix("_") }
            .sorted { $0.createdIndex < $1.createdIndex }
        let founders = Array(members.prefix(size))
        guard let registrant else { return wait(for: size, founders, index) }
        let own = members.first { $0.name == "\(registrant.id)" }
        guard let own else {
            if index < registeredIndex { return pauseForReplica() }
            if members.count >= size { return finishFull(founders) }
            return phase == .first ? register(registrant) : finish(.registrationLost)
        }
        var notes: [DiscoveryNote] = []
        if phase == .first {
            guard own.value == registrant.value else {
                return finish(.registeredOtherwise(value: own.value))
            }
            guard registrant.mayResume || isRegistrationInDoubt else {
                return finish(.previouslyRegistered)
            }
            if !isRegistrationInDoubt {
                notes = [
                    DiscoveryNote(
                        .notice,
                        "found the registration of an interrupted start of this member: resuming "
                            + "it")
                ]
            }
        }
        guard founders.contains(own) else { return finishFull(founders) }
        var step = wait(for: size, founders, index)
        step.notes = notes + step.notes
        return step
    }

    private mutating func pauseForReplica() -> Step {
        state = .pausing(.second)
        let text = "the discovery service does not list this member's registration yet"
        return Step(notes: [DiscoveryNote(.info, text)], action: .pause(seconds: 1))
    }

    private mutating func register(_ registrant: Registrant) -> Step {
        state = .registering
        return Step(action: .send(.register(registrant.id, value: registrant.value)))
    }

    private mutating func handle(registration answer: RegistryAnswer) -> Step {
        guard let registrant else { preconditionFailure("a proxy does not register") }
        switch answer {
        case .node(_, let node, _, _):
            (state, registeredIndex) = (.confirming, node.createdIndex)
            return Step(action: .send(.confirm(registrant.id, index: node.createdIndex)))
        case .refusal(105, _, _, _):
            // The id was free a moment ago. If an earlier attempt got no answer, the key may be
            // ours.
            return isRegistrationInDoubt ? askSize(.first) : finish(.previouslyRegistered)
        default: return fail(answer)
        }
    }

    /// Waits until `size` members are registered. `found` already are.
    private mutating func wait(for size: Int, _ found: [RegistryNode], _ index: UInt64) -> Step {
        let notes = found.map(note(of:))
        let next = Self.next(after: index)
        state = .waiting(size: size, found: found, index: next)
        var step = continueWaiting(size, found, next)
        step.notes = notes + step.notes
        return step
    }

    /// The index comes from the server and may be the highest number.
    private static func next(after index: UInt64) -> UInt64 { index == .max ? index : index + 1 }

    private mutating func continueWaiting(_ size: Int, _ found: [RegistryNode], _ index: UInt64)
        -> Step
    {
        guard found.count < size else {
            state = .finished
            return Step(
                notes: [DiscoveryNote(.notice, "found \(found.count) needed peer(s)")],
                action: .finish(Self.outcome(of: found, size: size)))
        }
        state = .waiting(size: size, found: found, index: index)
        let missing = size - found.count
        return Step(
            notes: [
                DiscoveryNote(.notice, "found \(found.count) peer(s), waiting for \(missing) more")
            ], action: .send(.next(index: index)))
    }

    private mutating func handle(
        event answer: RegistryAnswer, _ size: Int, _ found: [RegistryNode], _ index: UInt64
    ) -> Step {
        switch answer {
        case .nothing: return Step(action: .send(.next(index: index)))
        // The event history no longer contains this index, so read the current state.
        case .refusal(401, _, _, _): return askSize(.second)
        case .node(let action, let node, _, _):
            guard action != "delete", action != "expire", action != "compareAndDelete" else {
                return askSize(.second)
            }
            let isNew =
                node.isMember(ofToken: token) && !found.contains { $0.name == node.name }
            let next = Self.next(after: max(index, node.modifiedIndex))
            guard isNew else {
                state = .waiting(size: size, found: found, index: next)
                return Step(action: .send(.next(index: next)))
            }
            var step = continueWaiting(size, found + [node], next)
            step.notes.insert(note(of: node), at: 0)
            return step
        default: return fail(answer)
        }
    }

    private var token: String {
        url.path.split(separator: "/").last.map(String.init) ?? ""
    }

    private func note(of node: RegistryNode) -> DiscoveryNote {
        let isSelf = registrant.map { "\($0.id)" == node.name } ?? false
        return DiscoveryNote(
            .notice, "found \(isSelf ? "self" : "peer") \(node.name) in the cluster")
    }

    // MARK: - Ends

    private mutating func fail(_ answer: RegistryAnswer) -> Step {
        switch answer {
        case .refusal(let code, let message, let cause, let index):
            finish(.refused(code: code, message: message, cause: cause, index: index))
        case .unknown(let problem): finish(.badEndpoint(problem))
        case .nothing, .node, .unavailable: finish(.badEndpoint("an answer to something else"))
        }
    }

    private mutating func finish(_ fault: DiscoveryError) -> Step {
        state = .finished
        return Step(action: .finish(.failed(fault)))
    }

    private mutating func finishFull(_ founders: [RegistryNode]) -> Step {
        state = .finished
        return Step(action: .finish(.full(try? InitialCluster(Self.text(of: founders)))))
    }

    private static func text(of members: [RegistryNode]) -> String {
        members.map(\.value).joined(separator: ",")
    }

    private static func outcome(of members: [RegistryNode], size: Int) -> Outcome {
        let text = text(of: members)
        guard let cluster = try? InitialCluster(text) else { return .failed(.invalidURL(text)) }
        guard cluster.members.count == size else { return .failed(.duplicateName(text)) }
        guard cluster.duplicateURLs.isEmpty else {
            return .failed(.duplicateURL(cluster.description))
        }
        return .complete(cluster)
    }
}
