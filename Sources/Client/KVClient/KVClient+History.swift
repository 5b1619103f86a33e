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
        var first = indices.lowerBound
        while first <= indices.upperBound {
            let path =
                keys("GET", key).path + "?wait=true&stream=true&recursive=\(recursive)"
                + "&waitIndex=\(first)"
            do throws(KVClientError) {
                return (try await changes(in: download(path), through: indices.upperBound), first)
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

    /// Past changes follow the headers at once, so a second of silence ends them.
    private func changes(in stream: HTTPStream, through last: UInt64) async throws(KVClientError)
        -> [KeysResponse]
    {
        var (lines, found) = (LineSplitter(), [KeysResponse]())
        let broken = KVClientError.unreachable([
            EndpointFailure(members.inOrder[0], "the history was interrupted; try again")
        ])
        while found.last?.storeIndex ?? 0 < last {
            let chunk: [UInt8]?
            do throws(TransportError) { chunk = try await stream.next(within: .seconds(1)) } catch {
                guard error.kind == .timedOut else { throw broken }
                break
            }
            guard let chunk else { throw broken }
            lines.append(chunk)
            while let line = lines.next() {
                guard !line.isEmpty else { continue }
                guard let change = EventStream.change(line) else { throw broken }
                found.append(change)
            }
        }
        return found.filter { $0.storeIndex <= last }
    }
}
