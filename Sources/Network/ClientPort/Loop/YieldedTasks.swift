internal import Glibc
internal import NIOCore
internal import NIOPosix

/// The next steps of long work, which wait until the event loop has read its sockets.
///
/// The event loop polls only when no task is due. A timer cannot ensure that, because it becomes
/// due during any other task. So the steps wait for a byte that passes through a pair of sockets:
///
///     add ─▶ write a byte ─▶ the loop polls, and reads all ready sockets ─▶ the steps run
final class YieldedTasks: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    /// The delay on a loop without the sockets, such as one on virtual time.
    static let pause = TimeAmount.microseconds(10)

    private let eventLoop: any EventLoop
    private let byte = ByteBuffer(bytes: [0])
    private var context: ChannelHandlerContext?
    private var tasks: [() -> Void] = []

    init(on eventLoop: any EventLoop) { self.eventLoop = eventLoop }

    func open() {
        var ends: [Int32] = [-1, -1]
        let kind = Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue)
        guard let bootstrap = NIOPipeBootstrap(validatingGroup: eventLoop),
            socketpair(AF_UNIX, kind, 0, &ends) == 0
        else { return }
        let bound = NIOLoopBound(self, eventLoop: eventLoop)
        _ = bootstrap.channelInitializer { channel in
            channel.eventLoop.makeCompletedFuture {
                try channel.pipeline.syncOperations.addHandler(bound.value)
            }
        }.takingOwnershipOfDescriptors(input: ends[0], output: ends[1])
    }

    func close() { context?.close(promise: nil) }

    func add(_ task: @escaping () -> Void) {
        guard let context else {
            eventLoop.assumeIsolated().scheduleTask(in: Self.pause, task)
            return
        }
        tasks.append(task)
        if tasks.count == 1 { context.writeAndFlush(NIOAny(byte), promise: nil) }
    }

    func channelActive(context: ChannelHandlerContext) { self.context = context }

    /// The steps run as a task, because other sockets of this poll may follow.
    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let due = exchange(&tasks, with: [])
        eventLoop.assumeIsolated().execute { for task in due { task() } }
    }

    func channelInactive(context: ChannelHandlerContext) {
        self.context = nil
        for task in exchange(&tasks, with: []) { add(task) }
    }
}
