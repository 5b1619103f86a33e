import Testing

@testable import Monitoring

/// The tables behind `kvctl top`, and the times behind `kvctl history`.
@Suite struct TrafficTests {
    @Test func aBusyNameSurvivesAFloodOfOthers() {
        let table = TrafficTable(count: 256)
        for number in 0..<20_000 {
            var name = number % 50 == 0 ? "/busy" : "/flood/\(number)"
            name.withUTF8 { table.slot(for: UnsafeRawBufferPointer($0)).pointee.calls += 1 }
        }
        var counts: [String: UInt32] = [:]
        table.drain { counts[table.name(of: $0)] = $0.pointee.calls }
        #expect(counts.count <= 256)
        #expect((350...400).contains(counts["/busy"] ?? 0))
        table.drain { _ in Issue.record("a count is left") }
    }

    @Test func theLastHourKeepsItsLargestWriters() {
        var ledger = TrafficLedger()
        func write(_ names: [String], bytes: Int, by writer: String, minute: Int64) {
            var batch = TrafficBatch(
                meter: ObjectIdentifier(Self.self), nanoseconds: 1, isWhole: false)
            for name in names {
                var row = TrafficRow(api: 3, name: name)
                (row.writtenBytes, row.writer) = (bytes, writer)
                batch.rows.append((.prefixes, row))
            }
            ledger.add(batch, now: minute * 60_000_000_000)
        }
        func text() -> String { String(decoding: ledger.report.json(), as: UTF8.self) }
        write(["/big/"], bytes: 500, by: "first", minute: 0)
        for _ in 0..<10 { write(["/big/"], bytes: 100, by: "steady", minute: 0) }
        for part in 0..<8 {
            write((0..<256).map { "/\(part)/\($0)/" }, bytes: 1, by: "x", minute: 1)
        }
        let row = #"{"api":3,"name":"/big/","writtenBytes":0,"totalBytes":1500,"#
        #expect(text().contains(#""prefixes":[\#(row)"#) && text().contains("steady"), "\(text())")
        write([], bytes: 0, by: "", minute: 61)
        #expect(!text().contains("/big/"))
    }

    @Test func theWritesOfAPauseGetItsWholeSpan() {
        var times = WriteTimes()
        let looks: [Int64] = [1000, 9000, 9500, 10_000, 10_500, 11_000]
        for now in looks where times.hasCaughtUp(now: now, pauseMax: 1000) {
            times.note(storeIndex: 1, revision: now > 9000 ? 5 : 1, now: now)
        }
        let padded = "api=3&of=3&" + String(repeating: "x", count: 10_000)
        #expect(times.document(query: padded).status == .badRequest)
        let text = String(decoding: times.document(query: "api=3&of=3").body, as: UTF8.self)
        #expect(text.contains(#""from":1000,"to":11000"#), "\(text)")
    }

    @Test func theWritesAfterAStepOfTheClockShareOneSpan() {
        var times = WriteTimes()
        for (revision, now) in zip(1..., [1000, 86_400_000, 20_000, 30_000] as [Int64]) {
            times.note(storeIndex: 1, revision: Int64(revision), now: now)
        }
        let text = String(decoding: times.document(query: "api=3&of=2").body, as: UTF8.self)
        #expect(text.contains(#""last":4,"from":1000,"to":86400000"#), "\(text)")
    }

    @Test func timesStayExactEnoughInBoundedMemory() throws {
        var times = WriteTimes()
        let count: Int64 = 20_000
        for step in 1...count { times.note(storeIndex: 1, revision: step, now: step * 10_000) }
        #expect(times.recordsBytes < 6000 * 25)
        for revision in [100, count / 2, count] {
            let body = WriteTimes(records: times.records).document(query: "api=3&of=\(revision)")
                .body
            let span = try #require(
                String(decoding: body, as: UTF8.self).firstMatch(of: /"from":(\d+),"to":(\d+)/))
            let (from, to) = (Int64(span.1) ?? 0, Int64(span.2) ?? 0)
            #expect((from...to).contains(revision * 10_000))
            #expect(to - from <= max(10_000, (count - revision) * 10_000 / 500))
        }
    }
}
