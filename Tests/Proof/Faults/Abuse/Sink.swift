import LoadGenerator
import Platform
import Synchronization
import TestSupport

/// A server that accepts connections and discards their input as fast as it arrives.
///
/// The server under test, the light client and the attackers share one machine. The same attack on
/// a sink shows how much of the light client's latency is caused by the attackers' own CPU time.
final class Sink: Sendable {
    let port: Endpoint
    private let shouldStop = Atomic<Bool>(false)
    private let thread = Mutex<WorkerThread?>(nil)

    /// Starts a thread. `stop` must be called to end it.
    init() throws(BenchError) {
        let listener = try Endpoint(url: "http://127.0.0.1:0").listening()
        port = try Endpoint(url: "http://127.0.0.1:\(Socket.port(of: listener))")
        let started = WorkerThread(named: "sink") { [self] in
            // Without descriptors or memory, new connections are not served.
            try? serve(listener)
            Socket.close(listener)
        }
        thread.withLock { $0 = started }
    }

    func stop() {
        shouldStop.store(true, ordering: .relaxed)
        thread.withLock { $0.take() }?.join()
    }

    private func serve(_ listener: Int32) throws(BenchError) {
        let poller = try Poller()
        let room = UnsafeMutableRawBufferPointer.allocate(byteCount: 64 << 10, alignment: 16)
        defer { room.deallocate() }
        var open: Set<Int32> = []
        defer { for descriptor in open { Socket.close(descriptor) } }
        poller.add(listener, token: Int(listener), forWriting: false)
        while !shouldStop.load(ordering: .relaxed) {
            for n in 0..<poller.wait(timeout: 10_000_000) {
                let descriptor = Int32(poller[n].token)
                if descriptor == listener {
                    while let new = Socket.accepted(listener) {
                        open.insert(new)
                        poller.add(new, token: Int(new), forWriting: false)
                    }
                    continue
                }
                switch Socket.receive(descriptor, into: room) {
                case .nothing, .bytes: break
                case .ended, .failed:
                    Socket.close(descriptor)
                    open.remove(descriptor)
                }
            }
        }
    }
}
