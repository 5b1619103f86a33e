internal import MemberEngine
internal import V2Store
internal import NIOCore

/// The results of one engine turn for the clients of one thread, in delivery order.
///
/// `@unchecked Sendable`: an `Outcome` contains immutable values only.
struct ClientDelivery: @unchecked Sendable {
    var watches: [(Ticket, WatchReply)] = []
    var answers: [(Ticket, Outcome)] = []
    var notifications: [Notification] = []
    var endedWatches: EndedWatches?
    var pages: [(Ticket, PageReply)] = []

    var isEmpty: Bool {
        watches.isEmpty && answers.isEmpty && notifications.isEmpty && endedWatches == nil
            && pages.isEmpty
    }
}

/// Watches that cannot go on, because a snapshot replaced the state and they missed events.
struct EndedWatches: Sendable {
    var watchers: [WatcherID]
    /// The oldest index in the history of the new state.
    var oldestIndex: UInt64
    var storeIndex: UInt64
}

/// A client thread as the engine's thread sees it.
struct ClientThread {
    let server: NIOLoopBoundBox<ClientServer>
    let activity: ClientActivity
    /// The counts of `activity` that the engine has already read.
    var countsSeen = ClientActivity.Counts()
    /// The results of the current turn so far.
    var delivery = ClientDelivery()
    private let mailbox = Mailbox<ClientDelivery>()

    init(_ server: NIOLoopBoundBox<ClientServer>, _ activity: ClientActivity) {
        (self.server, self.activity) = (server, activity)
    }

    /// Sends the turn's results to the client thread.
    ///
    /// - Parameter always: whether to wake the thread even if there are no results.
    mutating func send(always: Bool = false) {
        guard always || !delivery.isEmpty else { return }
        let batch = delivery
        delivery = ClientDelivery()
        guard mailbox.put(batch) else { return }
        server.eventLoop.execute { [server, mailbox] in
            server.value.receive(mailbox.takeAll())
        }
    }
}

extension Ticket {
    /// A ticket's `connection` holds the client thread's number, then the slot on that thread.
    static let placeBits: UInt32 = 24
    static let placeMask: UInt32 = 1 << placeBits - 1
    /// The last number stays free for tickets that have no connection.
    static let threadsMax = 255

    var thread: Int { Int(connection >> Self.placeBits) }
}
