internal import ClientPort
internal import NIOCore

/// The memory of the calls on one event loop: its cap, and buffers for reuse.
final class CallMemory {
    /// What an open call costs here and in libnghttp2, without its messages.
    static var callBytes: Int { 1024 }
    private static var spareBytesMax: Int { 8 << 10 }
    private static var sparesMax: Int { 512 }
    private static var loanStepBytes: Int { 1 << 20 }
    /// Counts the loans of all event loops.
    static let allLoans = Budget(limit: .max)

    private let bytesMax: Int
    var heldBytes = 0 {
        didSet { if loanBytesMax > 0, heldBytes > bytesMax || loanBytes > 0 { settleLoan() } }
    }
    private var spares: [ByteBuffer] = []
    private let lender: Budget.Share
    /// This event loop's part of all loans.
    private let ownLoan: Budget.Share
    private let loanBytesMax: Int
    private var loanBytes = 0

    init(_ settings: GRPCSettings, lender: Budget = .requestMemory, loans: Budget = allLoans) {
        (self.lender, ownLoan) = (Budget.Share(of: lender), Budget.Share(of: loans))
        (bytesMax, loanBytesMax) = (settings.memoryBytesMax, settings.loanBytesMax)
    }

    /// A member that is full has a quarter of the cap.
    private var ownCap: Int { Budget.isMemberFull ? bytesMax / 4 : bytesMax }

    /// One connection gets half of the cap. At the cap, connections that hold less than a
    /// thousandth of it are still served, so that a few clients cannot lock out all others.
    private func exceeds(_ cap: Int, holding bytes: Int) -> Bool {
        bytes > cap / 2 || (heldBytes > cap && bytes > cap / 1024)
    }

    /// Whether a connection that holds `bytes` should make its responses in small pieces. A loan is
    /// only for bytes that cannot wait.
    func isShort(forHolderOf bytes: Int) -> Bool { exceeds(ownCap / 2, holding: bytes) }

    /// Whether a connection that holds `bytes` may take no more.
    func isExhausted(forHolderOf bytes: Int) -> Bool {
        exceeds(ownCap, holding: bytes) && !canRaiseCap(to: max(2 * bytes, heldBytes))
    }

    /// Half of the lender's budget stays for its other users.
    private func canRaiseCap(to cap: Int) -> Bool {
        let (loan, budget) = (cap - bytesMax, lender.budget)
        return !Budget.isMemberFull && loan <= loanBytesMax
            && budget.used - loanBytes + loan <= budget.limit / 2
    }

    /// Charges the lender for the bytes beyond the cap, in steps, as other threads share it.
    private func settleLoan() {
        let step = Self.loanStepBytes
        let excess = (max(0, heldBytes - bytesMax) + step - 1) / step * step
        // Small connections and the responses to writes pass the cap without a loan.
        let room = lender.budget.limit / 2 - (ownLoan.budget.used - loanBytes)
        let bytes = min(excess, loanBytesMax, max(0, room))
        guard exchange(&loanBytes, with: bytes) != bytes else { return }
        ownLoan.resize(to: bytes)
        lender.resize(to: bytes)
    }

    /// Returns an empty buffer.
    func takeBuffer() -> ByteBuffer {
        spares.popLast() ?? ByteBufferAllocator().buffer(capacity: 512)
    }

    func recycle(_ buffer: consuming ByteBuffer) {
        guard buffer.capacity <= Self.spareBytesMax, spares.count < Self.sparesMax else { return }
        buffer.clear()
        spares.append(buffer)
    }

    func releaseSpares() { spares.removeLast(spares.count / 2) }
}
