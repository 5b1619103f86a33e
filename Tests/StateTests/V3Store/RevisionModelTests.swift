import CKvd
import Models
import Platform
import Testing
import V3Model
import V3Store

/// Random commands go to the store and to the reference. Tidying and snapshots come between them at
/// random, and must not show.
@Suite struct RevisionModelTests {
    @Test(arguments: [(1, 3), (2, 8), (3, 8), (4, 30), (5, 30), (6, 120), (7, 700)])
    func theStoreAgreesWithTheReference(seed: UInt64, keysCount: Int) throws {
        var requests = RandomV3Requests(random: SplitMix64(seed: seed), keysCount: keysCount)
        var reference = V3Reference()
        let (store, untidied) = (RevisionStore(), RevisionStore())
        var kept: [(RevisionView, V3Reference)] = []
        for step in 0..<1500 {
            let command = Self.command(&requests, hasAlarms: !reference.alarms.isEmpty)
            let expected = outcome { try reference.apply(command) }
            try #require(outcome { try store.apply(command) } == expected, "\(step): \(command)")
            try #require(
                outcome { try Self.applyInSteps(command, to: untidied, &requests) } == expected,
                "\(step), in steps: \(command)")
            (requests.revision, requests.compactRevision) =
                (reference.revision, reference.compactRevision)

            var budget = requests.pick([0, 0, 1, 40])
            store.tidy(budget: &budget)
            if requests.oneIn(200) { store.restore(try store.view.rebuilt()) }
            try #require(store.view.contentHash == untidied.view.contentHash, "step \(step)")
            try #require(store.view.bytesCount == untidied.view.bytesCount, "step \(step)")
            if keysCount < 100 || step % 5 == 0 {
                try compareReads(store.view, reference, &requests)
            }
            if step % 25 == 0 {
                try #require(store.view.brokenInvariant ?? untidied.view.brokenInvariant == nil)
            }
            if step % 150 == 149 { kept.append((store.view, reference)) }
        }
        for (view, reference) in kept {
            (requests.revision, requests.compactRevision) = (view.revision, view.compactRevision)
            try compareReads(view, reference, &requests)
            try #require(view.brokenInvariant == nil)
            try compareContent(view, reference, at: max(view.compactRevision, 1))
            try compareContent(try view.rebuilt(), reference, at: view.revision)
            #expect(try view.rebuilt().contentHash == view.contentHash)
        }
        #expect(Set(kept.map(\.0.contentHash)).count == kept.count)
    }

    /// Sums come late, and some of them after a compaction that needed them.
    @Test(arguments: [(1, 3), (2, 30), (3, 120), (4, 700)])
    func postponedSumsChangeNoHashOrSize(seed: UInt64, keysCount: Int) throws {
        var requests = RandomV3Requests(random: SplitMix64(seed: seed), keysCount: keysCount)
        let (store, postponing) = (RevisionStore(), RevisionStore())
        var jobs: [ChangeSums] = []
        for step in 0..<3000 {
            let command = Self.command(&requests, hasAlarms: !store.view.alarms.isEmpty)
            for each in [store, postponing] { _ = try? each.apply(command) }
            (requests.revision, requests.compactRevision) =
                (store.revision, store.view.compactRevision)
            var budget = requests.pick([0, 0, 1, 40])
            postponing.tidy(budget: &budget)
            if requests.oneIn(20) { jobs.append(postponing.takeUnsummed()) }
            if requests.oneIn(20), !jobs.isEmpty {
                jobs[0].run()
                postponing.add(jobs.removeFirst())
            }
            if requests.oneIn(300) { postponing.finishSums() }
            try #require(postponing.view.contentHash == store.view.contentHash, "step \(step)")
            try #require(postponing.bytesCount == store.bytesCount, "step \(step)")
        }
        postponing.finishSums()
        #expect(postponing.view.brokenInvariant == nil)
    }

    /// Readers must see nothing of the command before its last step.
    private static func applyInSteps(
        _ command: V3Command, to store: RevisionStore, _ requests: inout RandomV3Requests
    ) throws(V3Error) -> V3Result {
        let (hashBefore, turnBudget) = (store.view.contentHash, requests.pick([1, 2, 7, 2000]))
        while true {
            var budget = turnBudget
            if let outcome = try store.apply(command, budget: &budget) { return outcome.resolved() }
            #expect(store.view.contentHash == hashBefore)
        }
    }

    private static func command(_ requests: inout RandomV3Requests, hasAlarms: Bool) -> V3Command {
        if requests.oneIn(hasAlarms ? 2 : 100) {
            let action: AlarmRequest.Action = hasAlarms ? .deactivate : .activate
            return .alarm(
                AlarmRequest(
                    action: requests.pick([.get, action, action, action]),
                    memberID: requests.pick([1, 2]),
                    alarm: requests.pick([.none, .noSpace, .corrupt])))
        }
        switch requests.number(below: 100) {
        case 0: return .compaction(.init(revision: requests.someRevision()))
        case 1 where requests.oneIn(4): return .compaction(.init(revision: requests.revision))
        case 2..<8:
            return .leaseGrant(.init(ttl: requests.pick([5, 9, .max]), id: requests.leaseID()))
        case 8, 9: return .leaseRevoke(.init(id: requests.leaseID()))
        case 10:
            return .leaseCheckpoint(
                .init(checkpoints: [.init(id: requests.leaseID(), remainingTTL: 3)]))
        default: return requests.write()
        }
    }

    private func compareReads(
        _ view: RevisionView, _ reference: V3Reference, _ requests: inout RandomV3Requests
    ) throws {
        let range = requests.range()
        let expected = outcome { try reference.range(range) }
        try #require(outcome { try view.range(range) } == expected, "\(range)")
        guard requests.oneIn(4) else { return }
        let first = max(requests.someRevision(), 1)
        let changes = reference.keptChanges.filter {
            $0.main >= first && $0.main > view.compactRevision && range.range.contains($0.key)
        }
        var (visited, next) = ([Int64](), Optional(range.range.key))
        while let key = next {
            var budget = 3
            let rest = KeyRange(key: key, end: range.range.end)
            next = view.visitChanges(in: rest, from: first, budget: &budget) { visited += $0 }
        }
        try #require(visited.sorted() == changes.map(\.main), "\(range) from \(first)")
        var copy = reference
        let txn = requests.txn(isReadOnly: true)
        try #require(
            outcome { try view.read(txn).resolved() } == outcome { try copy.apply(.txn(txn)) })
    }

    private func compareContent(_ view: RevisionView, _ reference: V3Reference, at: Int64) throws {
        let records = reference.keptChanges.map {
            Record(
                main: $0.main, sub: $0.sub, kv: $0.kv ?? KeyValue(key: $0.key),
                isDeletion: $0.kv == nil)
        }
        try #require(Array(view.records()) == records)
        let events = reference.keptChanges.map {
            reference.event(of: $0, compactRevision: reference.compactRevision)
        }
        #expect(view.bytesCount == events.map { $0.kv.bytes.count + 32 }.reduce(0, +))
        for start in [0, at, (at + view.revision) / 2, view.revision + 1] {
            let first = max(start, view.compactRevision)
            try #require(
                Array(view.changes(from: start)) == events.filter { $0.kv.modRevision >= first })
        }
        #expect(view.keyCount == reference.keys(in: .all, at: view.revision).count)
        #expect(view.alarms == reference.alarms)
        #expect(view.leaseCount == reference.leases.count)
        for lease in view.leases {
            #expect(
                reference.leases[lease.id].map { $0 == (lease.ttl, lease.remainingTTL) } == true)
            let keys = reference.keys(ofLease: lease.id)
            #expect(view.keys(ofLease: lease.id) == keys)
            #expect(view.keyCount(ofLease: lease.id) == keys.count)
        }
        #expect(try view.hashKV(at: at) == hashKV(of: records, in: reference, at: at))
    }

    private func hashKV(of records: [Record], in reference: V3Reference, at: Int64) -> UInt32 {
        let hasKeys = !reference.keys(in: .all, at: at).isEmpty
        var input = bytes("key")
        for record in records where record.main <= at {
            if record.main <= reference.compactRevision {
                let revision = hasKeys ? at : reference.compactRevision
                let last = reference.lastChange(of: Array(record.kv.key), at: revision)
                if record.isDeletion || (last?.main, last?.sub) != (record.main, record.sub) {
                    continue
                }
            }
            input += withUnsafeBytes(of: record.main.bigEndian, Array.init) + bytes("_")
            input += withUnsafeBytes(of: record.sub.bigEndian, Array.init)
            input += bytes(record.isDeletion ? "t" : "") + record.kv.bytes
        }
        return kvd_crc32c(0, input, input.count)
    }
}
