extension KVClient {
    /// Revisions or indices, and the Unix milliseconds between which a member applied them.
    package struct WriteSpan: Decodable, Sendable {
        package let first: UInt64
        package let last: UInt64
        /// 0 if it is unknown.
        package let from: Int64
        package let to: Int64
    }

    /// Asks `/v2/status/times`. Returns nil if the member is an etcd or a kvd before 0.4.
    package func writeSpans(_ query: String) async throws(KVClientError) -> [WriteSpan]? {
        struct Body: Decodable { var spans: [WriteSpan] }
        let answer = try await send(APIRequest(path: "/v2/status/times?\(query)"))
        return JSON.decode(Body.self, answer.body)?.spans
    }

    package struct PastChanges: Sendable {
        /// The oldest is first.
        package var changes: [KeysResponse] = []
        /// The index from which the member remembers all changes.
        package let first: UInt64
        /// Only silence has marked the end, so a stalled link may have withheld the last changes.
        package var mayBeCut = false
    }

    /// Returns the changes of v2 that a kvd remembers within the indices.
    package func pastChanges(
        of key: String, recursive: Bool, in indices: ClosedRange<UInt64>
    ) async throws(KVClientError) -> PastChanges {
        // An etcd's stream ends after one past change.
        _ = try await status(of: members.inOrder[0])
        let query = "?wait=true&stream=true&hasPast=true&recursive=\(recursive)"
        let path = keys("GET", key).path + query
        var first = indices.lowerBound
        while first <= indices.upperBound {
            do throws(KVClientError) {
                return try await changes(at: path, in: first...indices.upperBound)
            } catch {
                // The cause ends with `[OLDEST/REQUESTED]`.
                guard case .etcd(let refusal) = error, refusal.code == .eventIndexCleared,
                    let numbers = refusal.cause.split(separator: "[").last,
                    let oldest = UInt64(numbers.prefix { $0 != "/" }), oldest > first
                else { throw error }
                // Further writes clear more until the next request arrives.
                let margin = (indices.upperBound - min(oldest, indices.upperBound)) / 100
                first = oldest + (first == indices.lowerBound ? 0 : margin)
            }
        }
        return PastChanges(first: first)
    }

    /// Returns the changes within a directory from `first` until just before a known change. The
    /// arrival of that change proves that none is missing, also with a kvd before 0.5.1.
    package func pastChanges(within directory: String, from first: UInt64, before known: UInt64)
        async throws(KVClientError) -> PastChanges
    {
        var past = try await pastChanges(of: directory, recursive: true, in: first...known)
        // The member may have forgotten even the known change, which `first` shows.
        guard past.changes.popLast()?.storeIndex == known || past.first > known else {
            throw .unreachable([interruptedHistory])
        }
        return past
    }

    var interruptedHistory: EndpointFailure {
        EndpointFailure(members.inOrder[0], "the history was interrupted; try again")
    }

    /// A stream falls silent after the past, but so does a stalled link. So the past ends when a
    /// further stream, which begins after the last change, has none. A kvd before 0.5.1 does not
    /// say so, and only its silence marks the end.
    private func changes(at path: String, in indices: ClosedRange<UInt64>)
        async throws(KVClientError) -> PastChanges
    {
        let last = indices.upperBound
        var past = try await stream(at: path, in: indices, isFirst: true)
        while past.mayBeCut {
            let next = past.changes.last.map { $0.storeIndex + 1 } ?? indices.lowerBound
            let more = try await stream(at: path, in: next...last, isFirst: false)
            past.mayBeCut = more.mayBeCut
            guard !more.changes.isEmpty else { break }
            past.changes += more.changes
        }
        past.changes.removeAll { $0.storeIndex > last }
        return past
    }

    /// Reads one stream until it has passed the indices, or falls silent between two changes.
    private func stream(at path: String, in indices: ClosedRange<UInt64>, isFirst: Bool)
        async throws(KVClientError) -> PastChanges
    {
        let stream = try await download(path + "&waitIndex=\(indices.lowerBound)")
        let silence: Duration = isFirst ? .milliseconds(200) : .seconds(1)
        // The silence of a member that lags behind proves nothing.
        let hasAll = stream.headers["X-Etcd-Index"].flatMap(UInt64.init) ?? 0 >= indices.upperBound
        let hasPast = stream.headers["X-Kvd-Has-Past"].flatMap(Bool.init)
        if hasAll, hasPast == false { return PastChanges(first: indices.lowerBound) }
        var (lines, found) = (LineSplitter(), [KeysResponse]())
        let broken = KVClientError.unreachable([interruptedHistory])
        while found.last?.storeIndex ?? 0 < indices.upperBound {
            let isMoreDue = !lines.isEmpty || (hasPast == true && found.isEmpty)
            let limit = isMoreDue ? configuration.answerTimeout : silence
            let chunk: [UInt8]?
            do throws(TransportError) { chunk = try await stream.next(within: limit) } catch {
                guard error.kind == .timedOut, !isMoreDue, isFirst || hasAll else { throw broken }
                return PastChanges(changes: found, first: indices.lowerBound, mayBeCut: true)
            }
            guard let chunk else { throw broken }
            lines.append(chunk)
            while let line = lines.next() {
                guard !line.isEmpty else { continue }
                guard let change = EventStream.change(line), change.storeIndex >= indices.lowerBound
                else { throw broken }
                found.append(change)
            }
        }
        return PastChanges(changes: found, first: indices.lowerBound)
    }
}
