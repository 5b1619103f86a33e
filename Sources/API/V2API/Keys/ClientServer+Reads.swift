internal import Monitoring
internal import ClientPort
internal import MemberEngine
internal import RouteServer
internal import StateMachine
internal import V2Store
internal import Platform
internal import Synchronization

/// What one version of the store has at a path.
struct FoundNode: Sendable {
    let node: Result<Node, StoreError>
    let storeIndex: UInt64

    @inline(__always)
    init(at path: UnsafeRawBufferPointer, in tree: borrowing Tree) {
        do { node = .success(try tree.node(at: path)) } catch { node = .failure(error) }
        storeIndex = tree.index
    }
}

typealias NodeLookup = KeyLookup<FoundNode>

/// Plain GETs. Source: `reference/client-api.md` §4. An etcd has no pages and counts
/// (`PageRequest`).
extension ClientServer {
    /// Returns whether the engine is to find the node of a read. If not, it loads the keys, so that
    /// the rights are checked in the version that is read.
    func prepareRead(_ keys: KeysRequest, isReadable: Bool) -> Bool {
        guard keys.operation == .read || keys.operation == .quorumRead, found == nil else {
            return false
        }
        let needsVersion = keys.page.version != 0 || keys.page.limit != .max || keys.minIndex != 0
        if !isReadable, !needsVersion,
            engine.takeLookup(isLinearizable: keys.operation == .quorumRead)
        {
            return true
        }
        engine.loadKeys()
        return false
    }

    func lookUp(_ path: UnsafeRawBufferPointer, _ keys: KeysRequest, ticket: Ticket) -> Handling {
        let lookup = NodeLookup { [path = Array(path)] view in
            path.withUnsafeBytes { FoundNode(at: $0, in: view.v2Tree) }
        }
        engine.lookUp(lookup, isLinearizable: keys.operation == .quorumRead, ticket: ticket)
        return .waitsToRead(lookup)
    }

    /// Answers from the store, or from the earlier version that the request names.
    func read(_ path: UnsafeRawBufferPointer, _ keys: KeysRequest) -> Handling {
        if let found { return answer(with: found, path, keys, of: nil) }
        let version = keys.page.version
        let newest = engine.tree
        guard version != 0, version != newest.index else { return read(path, keys, in: newest) }
        let now = MachineClock.monotonicNanoseconds
        let kept = shared.keptVersions.withLock { $0.version(version, now: now) }
        guard let tree = kept else {
            return .answer(
                keysError(
                    .eventIndexCleared,
                    cause: "this member does not keep version \(version) (any more): "
                        + "ask it for the first page again",
                    index: newest.index))
        }
        return read(path, keys, in: tree)
    }

    private func read(
        _ path: UnsafeRawBufferPointer, _ keys: KeysRequest, in tree: Tree
    ) -> Handling {
        answer(with: FoundNode(at: path, in: tree), path, keys, of: tree)
    }

    /// - Parameter tree: is kept if the answer is a page.
    private func answer(
        with found: FoundNode, _ path: UnsafeRawBufferPointer, _ keys: KeysRequest, of tree: Tree?
    ) -> Handling {
        do throws(StoreError) {
            if keys.isRecursive { meter.countRecursiveRead() }
            let node = try found.node.get()
            reads.count(isFound: true)
            return list(
                node, ByteWriter.clientKey(path), keys, storeIndex: found.storeIndex, of: tree)
        } catch {
            reads.count(isFound: false)
            return .answer(answer(to: error))
        }
    }

    private func list(
        _ node: Node, _ key: UnsafeRawBufferPointer, _ keys: KeysRequest, storeIndex: UInt64,
        of tree: Tree?
    ) -> Handling {
        let page = keys.page
        guard let after = page.relativeAfter(in: key), after.isEmpty || Node.isClean(after) else {
            let fault = KeysError(
                .invalidField, "\"after\" must be a key in the directory that is read")
            return .answer(answer(to: fault))
        }
        let time = AnswerTime(
            now: node.expires ? engine.clusterTime : 0, wallOffset: engine.wallOffset)
        let plan = ListingPlan(
            isRecursive: keys.isRecursive, keysOnly: page.keysOnly, isCount: page.isCount,
            limit: page.limit, time: time, version: storeIndex)
        if node.isDirectory {
            listing.fitPieces(to: configuration.http.requestMemory, isFirst: true)
        }
        let isWhole = listing.begin(node, key: key, after: after, plan, into: &body)
        if page.limit != .max, listing.isCut || !isWhole, let tree {
            let now = MachineClock.monotonicNanoseconds
            let isSpare = !after.isEmpty && page.version == 0
            shared.keptVersions.withLock { $0.keep(tree, isSpare: isSpare, now: now) }
        }
        let answer = Answer.keys(.ok, storeIndex: storeIndex, at: engine.appliedAt)
        guard !isWhole else { return .answer(answer) }
        var writer = ListingWriter()
        swap(&writer, &listing)
        return .stream(
            BodyOpening(
                answer: answer,
                stream: ListingStream(
                    begun: Array(body.bytes), writer, configuration.http.requestMemory)))
    }
}

/// The rest of a listing that is too large to be written on the event loop.
///
/// `@unchecked Sendable`: one thread at a time uses it, as `BodyStream` says, and it reads an
/// immutable version of the store.
private final class ListingStream: BodyStream, @unchecked Sendable {
    private var begun: [UInt8]?
    private var writer: ListingWriter
    private var isDone = false
    private let memory: Budget.Share

    init(begun: [UInt8], _ writer: consuming ListingWriter, _ budget: Budget) {
        self.begun = begun
        self.writer = writer
        memory = Budget.Share(of: budget)
        memory.resize(to: begun.count)
    }

    func next() -> [UInt8]? {
        if let bytes = begun.take() { return bytes }
        guard !isDone else { return nil }
        writer.fitPieces(to: memory.budget, isFirst: false)
        var piece = ByteWriter(capacity: writer.pieceBytes + 4096)
        isDone = writer.resume(into: &piece)
        memory.resize(to: piece.count)
        return Array(piece.bytes)
    }
}

extension Node {
    /// Whether an answer with this node or nodes below it may need the time.
    fileprivate var expires: Bool { isDirectory || expiration != 0 }
}
