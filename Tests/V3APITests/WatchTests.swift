import Foundation
import ProcessSupport
import Testing
import V3Model

@Suite(.serialized) struct WatchTests {
    @Test func idsSkipThoseInUseAndRefusalsTakeNone() throws {
        let watches = try KeysCluster(["--max-watchers", "3"]).keys.watches()
        #expect(try watches.create(WatchCreateRequest(key: [1], watchID: 1)).watchID == 1)
        let refusals = [
            (WatchCreateRequest(key: [1], watchID: 1), "duplicate watch ID"),
            (WatchCreateRequest(key: [1], rangeEnd: [1]), "range is empty"),
            (WatchCreateRequest(key: [1], startRevision: -1), "has been compacted"),
            (WatchCreateRequest(key: [1], watchID: -1), "stands for all"),
        ]
        for (request, reason) in refusals {
            let response = try watches.create(request)
            #expect(
                response.watchID == -1 && response.canceled
                    && response.cancelReason.contains(reason))
        }
        #expect(
            try (0..<2).map { _ in try watches.create(WatchCreateRequest()).watchID } == [0, 2])
        #expect(try watches.create(WatchCreateRequest()).cancelReason.contains("--max-watchers"))
        try watches.cancel(77)
        try watches.cancel(0)
        let canceled = try watches.next()
        #expect(canceled.canceled && canceled.watchID == 0)
        #expect(try watches.create(WatchCreateRequest()).watchID == 3)

        watches.stream.cancel()
        let next = try watches.client.watches()
        try waitUntil("room for a watcher") { try !next.create(WatchCreateRequest()).canceled }
    }

    @Test func filtersApplyAndEventsGoOnAfterTheLastRequest() throws {
        let keys = try KeysCluster().keys
        let watches = try keys.watches()
        try watches.create(WatchCreateRequest(key: [97], filters: [.noPut], prevKv: true))
        try watches.create(WatchCreateRequest(key: [97], startRevision: 4, filters: [.noDelete]))
        watches.stream.closeSending()
        try keys.put("a", [1])
        try keys.delete(prefix: "a")
        let deletion = try watches.next()
        #expect(deletion.watchID == 0 && deletion.header.revision == 3)
        #expect(deletion.events.map(\.kv) == [KeyValue(key: [97], modRevision: 3)])
        #expect(deletion.events.first?.prevKv?.value == [1])
        try keys.put("a", [2])
        let put = try watches.next()
        #expect(put.watchID == 1 && put.events.map(\.kv.value) == [[2]])
    }

    @Test func historyLastsOverARestartUntilItIsCompacted() throws {
        let server = try KeysCluster()
        try server.keys.put("a")
        try server.keys.compact(server.keys.delete(prefix: "a").header.revision)
        try server.keys.put("a")
        try server.restart()
        let watches = try server.keys.watches()
        try watches.create(WatchCreateRequest(prefix: "a", from: 3, prevKv: true))
        let events = try watches.events(2)
        #expect(events.map(\.kind) == [.delete, .put] && events.allSatisfy { $0.prevKv == nil })

        try watches.create(WatchCreateRequest(prefix: "a", from: 2))
        let lost = try watches.next()
        #expect(lost.canceled && lost.watchID == 1 && lost.compactRevision == 3)
        // The lost watcher keeps its ID and holds back progress until it is cancelled.
        try watches.requestProgress()
        #expect(try watches.create(WatchCreateRequest(key: [1], watchID: 1)).canceled)
        try watches.cancel(1)
        #expect(try watches.next().canceled)
        try watches.requestProgress()
        #expect(try watches.next().watchID == -1)
    }

    /// The first request waits for the hub, which then skips the deletion for lack of watchers.
    @Test func progressIsAnsweredAfterAllWatchersWereReplaced() throws {
        // A request may take two election timeouts, and a slow build needs them for the deletion.
        let keys = try KeysCluster(["--election-timeout", "30000"]).keys
        try keys.fill("a", count: 30_000)
        let watches = try keys.watches()
        try watches.create(WatchCreateRequest(key: [1]))
        let revision = try keys.delete(prefix: "a").header.revision
        try watches.requestProgress()
        try watches.cancel(0)
        try watches.stream.send(WatchRequest.create(WatchCreateRequest(key: [1])))
        try watches.requestProgress()
        while try !watches.next().created {}
        let progress = try watches.next()
        #expect(progress.watchID == -1 && progress.header.revision == revision)
    }

    @Test func aWatcherThatIsUpToDateGetsWhatTheSameBatchCompacts() throws {
        let keys = try KeysCluster().keys
        let watches = try keys.watches()
        var revision = try keys.put("a")
        try watches.create(WatchCreateRequest(prefix: "a", prevKv: true))
        for _ in 0..<20 {
            let puts = try (0..<3).map { _ in
                try keys.grpc.start("/etcdserverpb.KV/Put", PutRequest(key: [97]))
            }
            try keys.compact(revision + 3)
            #expect(
                try watches.events(3).map { $0.prevKv?.modRevision }
                    == [0, 1, 2].map { revision + $0 })
            revision += Int64(puts.count)
        }
    }

    @Test func aProgressRequestNeedsWatchersThatHaveStarted() throws {
        let keys = try KeysCluster().keys
        let watches = try keys.watches()
        try watches.requestProgress()
        try watches.expectSilence()
        try watches.create(WatchCreateRequest(prefix: "idle", from: 3))
        try keys.put("other")
        try watches.requestProgress()
        try watches.expectSilence()
        try keys.put("other")
        try watches.requestProgress()
        let progress = try watches.next()
        #expect(progress == WatchResponse(header: progress.header, watchID: -1))
        #expect(progress.header.revision == 3)
    }

    @Test(arguments: ["--", "--experimental-"])
    func idleWatchersGetNoticesOfTheStoresRevision(spelling: String) throws {
        let keys = try KeysCluster([spelling + "watch-progress-notify-interval=100ms"]).keys
        let watches = try keys.watches()
        let revision = try keys.put("other")
        try watches.create(WatchCreateRequest(key: [1]))
        try watches.create(WatchCreateRequest(key: [1], startRevision: 99, progressNotify: true))
        try watches.create(WatchCreateRequest(key: [1], progressNotify: true))
        var notice = try watches.next()
        #expect(notice.header.revision == revision)
        try keys.put("other")
        while notice.header.revision == revision {
            #expect(notice == WatchResponse(header: notice.header, watchID: 2))
            notice = try watches.next()
        }
        #expect(notice.header.revision == revision + 1)
    }

    @Test(arguments: [false, true])
    func aLargeRevisionIsOneResponseOrConsecutiveFragments(isFromHistory: Bool) throws {
        let keys = try KeysCluster(["--max-request-bytes", "200000"]).keys
        try keys.fill("k", count: 1500, valueBytes: 1000)
        let watches = try keys.watches()
        let revision = try keys.put("k-") + 1
        if isFromHistory { try keys.delete(prefix: "k") }
        var request = WatchCreateRequest(prefix: "k1", from: revision, prevKv: true)
        try watches.stream.send(WatchRequest.create(request))
        request.fragment = true
        try watches.stream.send(WatchRequest.create(request))
        var (responses, createdCount) = ([WatchResponse](), 0)
        while responses.count(where: { !$0.fragment }) < 2 {
            let response = try watches.next()
            guard response.created else {
                responses.append(response)
                continue
            }
            createdCount += 1
            if createdCount == 2, !isFromHistory { try keys.delete(prefix: "k") }
        }
        let (whole, fragments) = (
            responses.filter { $0.watchID == 0 }, responses.filter { $0.watchID == 1 }
        )
        #expect(responses == whole + fragments || responses == fragments + whole)
        #expect(
            whole.map { $0.events.map(\.kv.name) } == [(0..<1500).map { KeysClient.name("k", $0) }])
        #expect(fragments.map(\.fragment) == [true, true, false])
        #expect(fragments.map(\.header.revision) == [revision - 1, revision - 1, revision])
        #expect(fragments.flatMap(\.events) == whole.first?.events)
        #expect(fragments.allSatisfy { $0.encodedSize < 200_000 + (512 << 10) })
    }

    @Test func theHeadersOfABacklogDoNotOvertakeItsEvents() throws {
        let keys = try KeysCluster().keys
        try keys.fill("k", count: 1000)
        let newest = try keys.put("other")
        let watches = try keys.watches()
        try watches.create(WatchCreateRequest(prefix: "k", from: 1))
        var (position, count) = (Int64(0), 0)
        while count < 1000 {
            let response = try watches.next()
            try #require(!response.events.isEmpty)
            let revisions = response.events.map(\.kv.modRevision)
            #expect(revisions.allSatisfy { $0 > position && $0 <= response.header.revision })
            (position, count) = (response.header.revision, count + revisions.count)
        }
        #expect(position == newest)
    }

    /// The backlog is larger than the stream's window, so the cancellation finds it unfinished.
    @Test func theHeaderOfACancellationDoesNotOvertakeEvents() throws {
        let keys = try KeysCluster().keys
        for _ in 0..<20 { try keys.put("k", [UInt8](repeating: 1, count: 300_000)) }
        let watches = try keys.watches()
        try watches.stream.send(WatchRequest.create(WatchCreateRequest(prefix: "k", from: 2)))
        try watches.cancel(0)
        var (response, last) = (try watches.next(), Int64(1))
        while !response.canceled {
            last = response.events.last?.kv.modRevision ?? last
            response = try watches.next()
        }
        #expect(response.header.revision == last)
    }

    /// The reader pauses, so its watchers fall behind and catch up again and again.
    @Test(arguments: ["1", "2"])
    func noEventIsLostSplitOrOvertakenByProgress(threads: String) throws {
        let server = try KeysCluster([
            "--client-threads", threads, "--watch-progress-notify-interval", "100ms",
        ])
        let watches = try server.connect().watches()
        let value = [UInt8](repeating: 1, count: 8000)
        var (written, reached, progressCount) = (Int64(1), [Int64: Int64](), 0)
        func read() throws {
            let response = try watches.next()
            let revision = response.header.revision
            if response.created {
                reached[response.watchID] = 1
            } else if response.watchID == -1 {
                #expect(reached.values.allSatisfy { $0 == revision })
                progressCount += 1
            } else if let last = response.events.last?.kv.modRevision {
                let first = try #require(reached[response.watchID]) + 1
                reached[response.watchID] = last
                #expect(
                    response.events.map(\.kv.modRevision) == (first...last).flatMap { [$0, $0] })
            } else {
                #expect(reached[response.watchID] == revision)
            }
        }
        for round in 1...6 {
            var request = WatchCreateRequest(prefix: "k", from: 1)
            request.progressNotify = true
            try watches.stream.send(WatchRequest.create(request))
            for number in 0..<60 {
                let puts = [[107, 1], [107, 2]].map {
                    RequestOp.put(PutRequest(key: $0, value: value))
                }
                written = try server.keys.txn(TxnRequest(success: puts)).header.revision
                if number % 3 == 0 { try watches.requestProgress() }
            }
            while reached.count < round || reached.values.contains(where: { $0 < written }) {
                try read()
            }
        }
        let before = progressCount
        try waitUntil("a progress response") {
            try watches.requestProgress()
            try read()
            return progressCount > before
        }
    }

    /// One event fills the stream, so most watchers fall behind at each.
    @Test func manyWatchersOfOneKeyOnOneStreamGetEveryEvent() throws {
        let server = try KeysCluster()
        let watches = try server.connect().watches()
        for _ in 0..<1000 {
            try watches.stream.send(WatchRequest.create(WatchCreateRequest(key: [107])))
        }
        for _ in 0..<1000 { #expect(try watches.next().created) }
        let written = try (0..<8).map { _ in
            try server.keys.put("k", [UInt8](repeating: 1, count: 1000))
        }
        var (seen, count) = ([Int64: [Int64]](), 0)
        while count < 1000 * written.count {
            let response = try watches.next()
            try #require(!response.events.isEmpty)
            seen[response.watchID, default: []] += response.events.map(\.kv.modRevision)
            count += response.events.count
        }
        #expect(seen.values.allSatisfy { $0 == written })
    }

    @Test func aReaderThatStallsPastACompactionIsToldSoWithoutAGap() throws {
        let server = try KeysCluster()
        let watches = try server.connect().watches()
        try watches.create(WatchCreateRequest(prefix: "k"))
        let value = [UInt8](repeating: 1, count: 1 << 20)
        let last = try (0..<40).map { _ in try server.keys.put("k", value) }.max() ?? 0
        try server.keys.compact(last)
        var (response, revisions) = (try watches.next(), [Int64]())
        while !response.canceled, revisions.count < 39 {
            revisions += response.events.map(\.kv.modRevision)
            response = try watches.next()
        }
        #expect(response.compactRevision == last)
        #expect(revisions == revisions.indices.map { Int64($0) + 2 })
    }

    @Test func aSnapshotEndsOnlyTheWatchersWhoseEventsItLacks() throws {
        let server = try KeysCluster(
            size: 3, ["--snapshot-count", "5", "--snapshot-bytes", "65536"])
        let first = try server.keys.put("first")
        let member = try #require(server.cluster.members[2])
        let client = try server.connect(2)
        let (early, late) = (try client.watches(), try client.watches())
        try early.create(WatchCreateRequest(prefix: "k", from: first + 1))
        try late.create(WatchCreateRequest(prefix: "k", from: first + 60))
        member.kill(SIGSTOP)
        try waitUntil("a read without the paused member") {
            (try? server.keys.range(RangeRequest(key: [1]))) != nil
        }
        let value = [UInt8](repeating: 1, count: 1 << 20)
        for _ in 1...60 { try server.keys.compact(server.keys.put("k", value)) }
        member.kill(SIGCONT)
        #expect(try late.events(1).map(\.kv.modRevision) == [first + 60])
        var (response, revisions) = (try early.next(), [Int64]())
        while !response.canceled {
            revisions += response.events.map(\.kv.modRevision)
            response = try early.next()
        }
        #expect(revisions == revisions.indices.map { first + 1 + Int64($0) })
        #expect(response.compactRevision > revisions.last ?? first)
    }

    @Test func aStreamThatRequiresALeaderEndsWithoutOne() throws {
        let server = try KeysCluster(size: 2)
        let (patient, strict) = (try server.keys.watches(), try server.connect())
        strict.grpc.metadata["hasleader"] = "true"
        let watches = try strict.watches()
        try watches.create(WatchCreateRequest(key: [1]))
        server.cluster.killNine(1)
        #expect(throws: V3Error.noLeader) { try watches.next() }
        #expect(throws: V3Error.noLeader) { try strict.watches().next() }
        #expect(try !patient.create(WatchCreateRequest(key: [1])).canceled)
    }
}
