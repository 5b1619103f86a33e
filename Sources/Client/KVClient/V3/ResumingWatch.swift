package import V3Model

/// The answers to one watch, over as many connections as it takes.
package struct ResumingWatch {
    private let client: KVClient.V3
    /// Its start is the first revision that has not been reported.
    private var request: WatchCreateRequest
    private var lines: V3Lines<WatchResponse>?
    private var hasConnected = false
    private var pause = Duration.zero

    package init(_ client: KVClient.V3, _ request: WatchCreateRequest) {
        (self.client, self.request) = (client, request)
    }

    /// Returns the next answer: the creation on each connection, events, progress, or the
    /// cancellation by a compaction, after which the watch goes on at the compacted revision.
    package mutating func next() async throws(V3ClientError) -> WatchResponse {
        while true {
            do {
                let response = try await receive(isEndless: true)
                advance(past: response)
                return response
            } catch {
                let lost = lines.take()?.response.origin.endpoint
                // On the first attempt, a wrong address is more likely than a restart of the
                // cluster.
                guard case .unreachable = error, hasConnected else { throw error }
                if let lost { client.client.members.avoid(lost) }
                guard (try? await Task.sleep(for: pause)) != nil else { throw .cancelled }
                pause = min(max(pause * 2, .milliseconds(20)), .seconds(1))
            }
        }
    }

    /// Returns the next answer, or nil if none begins within `silence`. The call after that opens
    /// a new connection. Throws if the connection is lost, or stalls within an answer.
    mutating func next(within silence: Duration) async throws(V3ClientError) -> WatchResponse? {
        if let lines, try await !lines.begins(within: silence) {
            self.lines = nil
            return nil
        }
        let response = try await receive(isEndless: false)
        advance(past: response)
        return response
    }

    private mutating func receive(isEndless: Bool) async throws(V3ClientError) -> WatchResponse {
        guard let lines else { return try await connect() }
        guard let response = try await lines.next(isEndless: isEndless) else {
            throw lines.response.origin.unavailable("the watch has ended")
        }
        // A watch may outlive all the members that existed when it started.
        client.learnMembersIfDue()
        try Self.check(response)
        pause = .zero
        return response
    }

    private mutating func connect() async throws(V3ClientError) -> WatchResponse {
        var call = V3Call("watch", WatchRequest.create(request))
        call.isWatch = true
        let (lines, created) = try await client.perform(call) { response throws(V3ClientError) in
            let lines = V3Lines<WatchResponse>(response)
            let created = try await lines.first()
            try Self.check(created)
            return (lines, created)
        }
        (self.lines, hasConnected) = (lines, true)
        return created
    }

    private mutating func advance(past response: WatchResponse) {
        func following(_ revision: Int64) -> Int64 { min(revision, .max - 1) + 1 }
        if response.canceled {
            (request.startRevision, lines) = (response.compactRevision, nil)
        } else if let last = response.events.last {
            request.startRevision = following(last.kv.modRevision)
        } else if !response.created || request.startRevision == 0 {
            request.startRevision = max(request.startRevision, following(response.header.revision))
        }
    }

    /// Throws the reason of a cancellation, unless that is a compaction.
    private static func check(_ response: WatchResponse) throws(V3ClientError) {
        guard response.canceled, response.compactRevision <= 0 else { return }
        let known: [V3Error] = [
            .permissionDenied, .invalidAuthToken, .userNameEmpty, .authRevisionOld, .compacted,
        ]
        let error = known.first { response.cancelReason.hasSuffix($0.message) }
        throw .refused(.init(error ?? V3Error(code: 9, message: response.cancelReason)))
    }
}
