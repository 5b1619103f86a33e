import Foundation
import Synchronization
import TestSupport
import Testing

@Suite struct FreePortsTests {
    @Test func aPortIsGivenOutOnce() throws {
        let port = try FreePorts.take(1)[0]
        #expect(Socket.isFree(port) && !FreePorts.reserve(port))
    }

    @Test func aListenersPortIsNotFree() throws {
        let listener = try Socket.listen()
        defer { close(listener) }
        #expect(!FreePorts.reserve(Socket.port(of: listener)))
    }

    /// A child has a copy of each descriptor until it runs its program, also of the probe's socket.
    @Test func aFreePortTakesAListenerWhileProgramsStart() throws {
        let port = try FreePorts.take(1)[0]
        let isDone = Atomic(false)
        let refusals = Atomic(0)
        DispatchQueue.concurrentPerform(iterations: 2) { thread in
            guard thread > 0 else {
                for _ in 0..<200 { _ = Invocation(["true"]).succeeds() }
                return isDone.store(true, ordering: .relaxed)
            }
            while !isDone.load(ordering: .relaxed) {
                _ = Socket.isFree(port)
                if !Self.binds(port) { refusals.add(1, ordering: .relaxed) }
            }
        }
        let count = refusals.load(ordering: .relaxed)
        #expect(count == 0)
    }

    /// Does not listen, because a child's copy of a listener would refuse the next call.
    private static func binds(_ port: Int) -> Bool {
        guard let socket = try? Socket.open(for: Socket.loopback(port)) else { return false }
        defer { close(socket) }
        var one: Int32 = 1
        setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &one, 4)
        return Socket.bind(socket, to: Socket.loopback(port)) == 0
    }
}
