import Glibc

/// The pipes that a child writes to. They are read together, so that the child never waits at a
/// full pipe while its parent waits at an empty one.
final class OutputPipes {
    enum Ending { case closed, timedOut, full }

    /// Empty once `drain` has begun.
    private(set) var writingEnds: [Int32] = []
    /// The bytes from each pipe.
    private(set) var contents: [[UInt8]]
    /// A pipe that has ended has the descriptor -1, which `poll` ignores.
    private var readingEnds: [pollfd] = []

    /// Returns nil, with `errno` set, if there are no descriptors left.
    init?(count: Int) {
        contents = Array(repeating: [], count: count)
        for _ in 0..<count {
            var ends: [Int32] = [-1, -1]
            guard pipe(&ends) == 0 else { return nil }
            readingEnds.append(pollfd(fd: ends[0], events: Int16(POLLIN), revents: 0))
            writingEnds.append(ends[1])
        }
    }

    deinit {
        for descriptor in writingEnds + readingEnds.map(\.fd) where descriptor >= 0 {
            close(descriptor)
        }
    }

    /// Closes the writing ends of this process, and reads until the child has closed its own.
    func drain(until deadline: ContinuousClock.Instant, bytesMax: Int) -> Ending {
        for descriptor in writingEnds { close(descriptor) }
        writingEnds = []
        var buffer = [UInt8](repeating: 0, count: 64 << 10)
        while readingEnds.contains(where: { $0.fd >= 0 }) {
            let milliseconds = ((deadline - .now) / .milliseconds(1)).rounded(.up)
            guard milliseconds > 0 else { return .timedOut }
            let count = nfds_t(readingEnds.count)
            guard poll(&readingEnds, count, Int32(min(milliseconds, 60_000))) > 0 else { continue }
            for index in readingEnds.indices where readingEnds[index].revents != 0 {
                read(index, through: &buffer)
                if contents[index].count > bytesMax { return .full }
            }
        }
        return .closed
    }

    private func read(_ index: Int, through buffer: inout [UInt8]) {
        let count = Glibc.read(readingEnds[index].fd, &buffer, buffer.count)
        if count > 0 {
            contents[index] += buffer[..<count]
        } else if count == 0 || errno != EINTR {
            close(readingEnds[index].fd)
            readingEnds[index].fd = -1
        }
    }
}
