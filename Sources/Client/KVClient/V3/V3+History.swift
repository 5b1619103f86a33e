internal import V3Model

extension KVClient.V3 {
    /// Returns the events of a key that the cluster remembers, at least through a revision.
    ///
    /// The API does not say where the past ends. For a key that is gone, silence marks the end.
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
        while last?.revision ?? 0 < revision {
            // The deletion of a key that is gone follows its last put.
            let isMoreDue = exists || last?.current != nil
            // The member searches its whole history for the first change.
            let silence: Duration = .seconds(last == nil ? 3 : 1)
            let limit = isMoreDue ? client.configuration.answerTimeout : silence
            guard let response = try await watch.next(within: limit) else {
                guard isMoreDue else { break }
                throw .unreachable([client.interruptedHistory])
            }
            guard let event = WatchEvent(response) else { continue }
            events.append(event)
            switch event {
            case .changes(let changes): last = changes.last
            case .missed(let compacted): if exists, compacted + 1 >= revision { return events }
            }
        }
        return events
    }
}
