import V2Store
import V3Store

/// What the decoding of one piece leaves to other threads: the work on its values.
final class DecodingJob {
    enum Batch {
        case nodes(NodeBatch)
        case records(RecordBatch)
    }

    private(set) var batch: Batch?
    /// Where the piece begins in the stream.
    let offsetBytes: UInt64
    /// Keeps the bytes of the piece valid.
    private let owner: AnyObject?

    init(_ batch: consuming Batch, offsetBytes: UInt64, keeping owner: AnyObject?) {
        (self.batch, self.offsetBytes, self.owner) = (batch, offsetBytes, owner)
    }

    /// Takes the batch out, so that changing it does not copy it.
    func run() {
        switch batch.take() {
        case .nodes(var nodes):
            nodes.run()
            batch = .nodes(nodes)
        case .records(var records):
            records.run()
            batch = .records(records)
        case nil: break
        }
    }
}
