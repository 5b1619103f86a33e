internal import Cluster
internal import NIOHTTP1
internal import RaftModel

/// Requests to `/raft…` and their responses have the sender's `HistoryClaim` in a header. Both ends
/// of a connection judge it, because an etcd or an earlier kvd does not.
extension PeerTransport {
    /// Returns why a request with messages, or for a stream, is refused; or nil.
    func historyRefusal(of headers: HTTPHeaders) -> String? {
        let peer = PeerCaller(headers).member ?? .none
        // A removed member is refused as such, which stops it.
        guard standing(of: peer) != .removed else { return nil }
        return conflict(with: peer, headers)?.description
    }

    /// A caller that is removed, or has another cluster id, is refused before it is judged.
    func reportCaller(in headers: HTTPHeaders) {
        guard let caller = PeerCaller(headers).member else { return }
        let hasSameID = namesThisCluster(headers)
        delegate?.called(by: caller, claim: headers.historyClaim, hasSameClusterID: hasSameID)
        if !hasSameID { delegate?.refused(ofOtherCluster: caller) }
    }

    func reportRefused(_ post: ShortPost) {
        guard let leader = post.leader else { return }
        delegate?.refusedHeartbeat(
            of: leader, claim: post.headers.historyClaim,
            hasSameClusterID: namesThisCluster(post.headers))
    }

    private func namesThisCluster(_ headers: HTTPHeaders) -> Bool {
        headers.first(name: PeerHeader.cluster) == "\(configuration.cluster)"
    }

    /// Only a response is reported, because it comes from the URL of a member.
    func reportOtherCluster(in head: HTTPResponseHead, at peer: MemberID) {
        guard !namesThisCluster(head.headers), let claim = head.headers.historyClaim else { return }
        delegate?.found(otherCluster: claim.history, at: peer)
    }

    /// Whether the response to a request for a stream comes from another history.
    func isOfOtherHistory(_ head: HTTPResponseHead, from peer: MemberID) -> Bool {
        let claim = head.headers.historyClaim
        if head.status != .ok {
            // Another cluster or member at the peer's URL has an error of its own.
            guard namesThisCluster(head.headers),
                claim.map({ $0.member == peer }) ?? (head.status != .preconditionFailed)
            else { return false }
        }
        if head.status == .gone, let claim, delegate?.acceptsRemoval(by: claim) == true {
            return false
        }
        return conflict(with: peer, head.headers) != nil
    }

    private func conflict(with peer: MemberID, _ headers: HTTPHeaders) -> HistoryConflict? {
        delegate?.admit(
            peer, claim: headers.historyClaim, isKvd: !PeerFeatures(in: headers).isEmpty)
    }

    /// Whether the peer may be a member of an earlier cluster that takes any message.
    func mustIdentify(_ peer: MemberID) -> Bool {
        guard let claim = delegate?.historyClaim else { return false }
        return claim.history.founders.contains(peer) || claim.isNewcomer(peer)
    }

    /// Adds the claim to a response that names the cluster.
    func withHistory(_ response: PeerResponse) -> PeerResponse {
        guard response.headers.contains(where: { $0.name == PeerHeader.cluster }),
            let claim = delegate?.historyClaim
        else { return response }
        var response = response
        response.headers.append((PeerHeader.history, claim.text))
        return response
    }

    /// The headers of every request to `/raft…`.
    var requestHeaders: HTTPHeaders {
        var headers = fixedHeaders
        if let claim = delegate?.historyClaim {
            headers.add(name: PeerHeader.history, value: claim.text)
        }
        return headers
    }
}

extension HTTPHeaders {
    fileprivate var historyClaim: HistoryClaim? {
        first(name: PeerHeader.history).flatMap { HistoryClaim(text: $0) }
    }
}
