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

    /// Returns the changes of v2 that a kvd remembers within the indices, oldest first.
    ///
    /// - Returns: `first` is the index from which no change is missing.
    package func pastChanges(
        of key: String, recursive: Bool, in indices: ClosedRange<UInt64>
    ) async throws(KVClientError) -> (changes: [KeysResponse], first: UInt64) {
        // An etcd's stream ends after one past change.
        _ = try await status(of: members.inOrder[0])
        let query = "?wait=true&stream=true&hasPast=true&recursive=\(recursive)"
        let path = keys("GET", key).path + query
        var first = indices.lowerBound
        while first <= indices.upperBound {
            do throws(KVClientError) {
                return (try await changes(at: path, in: first...indices.upperBound), first)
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
        return ([], first)
    }

    var interruptedHistory: EndpointFailure {
        EndpointFailure(members.inOrder[0], "the history was interrupted; try again")
    }

    /// A stream falls silent after the past, but so does a stalled link. So the past ends when a
    /// further stream, which begins after the last change, has none. A kvd before 0.5.1 does not
    /// say so, and only its silence marks the end.
    private func changes(at path: String, in indices: ClosedRange<UInt64>)
        async throws(KVClientError) -> [KeysResponse]
    {
        let last = indices.upperBound
        var found = try await stream(at: path, in: indices, isFirst: true)
        while found.last?.storeIndex ?? 0 < last {
            let next = found.last.map { $0.storeIndex + 1 } ?? indices.lowerBound
            let more = try await stream(at: path, in: next...last, isFirst: false)
            guard !more.isEmpty else { break }
            found += more
        }
        return found.filter { $0.storeIndex <= last }
    }

    /// Reads one stream until it has passed the indices, or falls silent between two changes.
    private func stream(at path: String, in indices: ClosedRange<UInt64>, isFirst: Bool)
        async throws(KVClientError) -> [KeysResponse]
    {
        let stream = try await download(path + "&waitIndex=\(indices.lowerBound)")
        let silence: Duration = isFirst ? .milliseconds(200) : .seconds(1)
        // The silence of a member that lags behind proves nothing.
        let hasAll = stream.headers["X-Etcd-Index"].flatMap(UInt64.init) ?? 0 >= indices.upperBound
        let hasPast = stream.headers["X-Kvd-Has-Past"].flatMap(Bool.init)
        if hasAll, hasPast == false { return [] }
        var (lines, found) = (LineSplitter(), [KeysResponse]())
        let broken = KVClientError.unreachable([interruptedHistory])
        while found.last?.storeIndex ?? 0 < indices.upperBound {
            let isMoreDue = !lines.isEmpty || (hasPast == true && found.isEmpty)
            let limit = isMoreDue ? configuration.answerTimeout : silence
            let chunk: [UInt8]?
            do throws(TransportError) { chunk = try await stream.next(within: limit) } catch {
                guard error.kind == .timedOut, !isMoreDue, isFirst || hasAll else { throw broken }
                break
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
        return found
    }
}
