import Platform
import Synchronization
import Testing

@Suite struct WorkerPoolTests {
    private final class Square {
        let number: Int
        var result: Int?

        init(_ number: Int) { self.number = number }
    }

    private final class Counter: Sendable {
        private let count = Atomic(0)

        var value: Int { count.load(ordering: .acquiring) }

        func increment() { count.add(1, ordering: .releasing) }

        func reaches(_ wanted: Int) -> Bool {
            let deadline = ContinuousClock.now + .seconds(60)
            while value < wanted, ContinuousClock.now < deadline {
                MachineClock.sleep(nanoseconds: 200_000)
            }
            return value >= wanted
        }
    }

    @Test(arguments: [0, 1, 7])
    func returnsJobsInTheirOrderAndLimitsThem(threadCount: Int) {
        var jobs = JobQueue<Square>(on: WorkerPool(named: "test", threadCount: threadCount)) {
            // Later jobs overtake this one.
            if $0.number % 100 == 0 { MachineClock.sleep(nanoseconds: 1_000_000) }
            $0.result = $0.number * $0.number
        }
        var results: [Int?] = []
        for number in 0..<2000 {
            if let oldest = jobs.start(Square(number)) { results.append(oldest.result) }
        }
        #expect(results.count == 2000 - 2 * threadCount)
        while let job = jobs.next() { results.append(job.result) }
        #expect(results == (0..<2000).map { $0 * $0 })
    }

    @Test func allThreadsAndTheOwnerWorkAtTheSameTime() {
        let running = Counter()
        let pool = WorkerPool(named: "test", threadCount: 3)
        var jobs = JobQueue<Square>(on: pool) { job in
            running.increment()
            job.result = running.reaches(4) ? 1 : 0
        }
        for number in 0..<4 { #expect(jobs.start(Square(number)) == nil) }
        #expect((0..<4).map { _ in jobs.next()?.result } == [1, 1, 1, 1])
    }

    @Test func itsEndWaitsForAJobThatHasBegun() {
        let steps = Counter()
        var pool: WorkerPool? = WorkerPool(named: "test", threadCount: 1)
        pool?.startDetached {
            steps.increment()
            MachineClock.sleep(nanoseconds: 20_000_000)
            steps.increment()
        }
        #expect(steps.reaches(1))
        pool = nil
        #expect(steps.value == 2)
    }
}
