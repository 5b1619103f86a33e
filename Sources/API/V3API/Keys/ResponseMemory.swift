internal import ClientPort
internal import V3Model

/// Counts the memory of a response while it is made, within its call's share.
struct ResponseMemory {
    /// The parts and the cursor of one operation of a transaction.
    static let operationBytes = 1280

    private let share: Budget.Share
    private var keptBytes = 0

    init(_ share: Budget.Share) { self.share = share }

    /// The bytes are needed only until the next call.
    func borrow(_ bytes: Int) throws(V3Error) { try share.require(keptBytes + bytes) }

    /// The bytes stay with the response. They were borrowed, or reserved with the request.
    mutating func keep(_ bytes: Int) { keptBytes += bytes }

    /// Gives back what the response does not keep.
    func settle() -> Budget.Share {
        share.resize(to: keptBytes)
        return share
    }
}

extension Budget.Share {
    /// Grows to at least `bytes` of memory.
    func require(_ bytes: Int) throws(V3Error) {
        guard !cover(bytes) else { return }
        guard bytes > budget.limit else { throw .tooManyRequests }
        throw .exhausted(
            "the request needs \(bytes >> 10) KiB of memory, and this member has "
                + "\(budget.limit >> 10) KiB for requests: ask for fewer keys at a time")
    }

    /// For work that must be possible on a full member. It then runs alone.
    func requireAtMost(_ bytes: Int) throws(V3Error) {
        try require(min(bytes, budget.limit / 4 * 3))
    }
}

extension V3Loop {
    func makeMemoryShare() -> Budget.Share { Budget.Share(of: member.settings.requestMemory) }
}
