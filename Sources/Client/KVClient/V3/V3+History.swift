internal import V3Model

extension KVClient.V3 {
    /// Returns the events of a key that the cluster remembers, at least through a revision. Only
    /// the first can be a compaction.
    ///
    /// The API does not say where the past ends. For a key that is gone, silence marks the end. A
    /// stalled link is silent too, so a member that has `revision` confirms it on a new stream.
    ///
    /// - Parameters:
    ///   - revision: that of the key's present version, or of the read that has not found the key.
    ///   - exists: whether the key has a present version.
    package func pastEvents(of key: Bytes, through revision: Int64, exists: Bool)
        async throws(V3ClientError) -> [WatchEvent]
    {
        var watch = ResumingWatch(self, self.watch(.key(key), after: 0).request)
        var events: [WatchEvent] = []
        var last: Change?
        var (wasSilent, memberRevision) = (false, Int64(0))
        while last?.revision ?? 0 < revision {
            // The deletion of a key that is gone follows its last put.
            let isMoreDue = exists || last?.current != nil
            // The member searches its whole history for the first change.
            let silence: Duration = .seconds(last == nil ? 3 : 1)
            let limit = isMoreDue ? client.configuration.answerTimeout : silence
            guard let response = try await watch.next(within: limit) else {
                guard !isMoreDue, !wasSilent || memberRevision >= revision else {
                    throw .unreachable([client.interruptedHistory])
                }
                if exchange(&wasSilent, with: true) { break }
                continue
            }
            if response.created { memberRevision = response.header.revision }
            guard let event = WatchEvent(response) else { continue }
            wasSilent = false
            switch event {
            case .changes(let changes):
                events.append(event)
                last = changes.last
            case .missed(let compacted):
                (events, last) = ([event], nil)
                if compacted + (exists ? 1 : 0) >= revision { return events }
            }
        }
        return events
    }
}
