import StateMachine
package import Storage
import StorageIO

/// Reads a snapshot file piece by piece, and compares it with the image that it was written from.
/// So a start can read it.
///
/// Takes memory for one piece. To be used by one thread at a time.
struct SnapshotReadBack<IO: FileStorage>: ~Copyable {
    private let reader: SnapshotReader<IO>
    /// nil at the end.
    private var decoder: StateDecoder?
    private var readBytes = 0

    init(_ reader: SnapshotReader<IO>, _ image: StateImage) {
        self.reader = reader
        decoder = .comparing(with: image)
    }

    /// The share of the state that was read, from 0 to 1.
    var progress: Double { Double(readBytes) / Double(max(1, readBytes, reader.stateBytes)) }

    /// Reads the next piece. Returns false at the end.
    mutating func step() throws(SnapshotError) -> Bool {
        guard var decoder = decoder.take() else { return false }
        guard let piece = try nextPiece() else {
            do throws(StateError) { try decoder.finishComparison() } catch {
                throw failure(error.finding)
            }
            return false
        }
        do throws(StateError) { try decoder.append(piece) } catch { throw failure(error.finding) }
        self.decoder = consume decoder
        readBytes += piece.count
        return true
    }

    private func nextPiece() throws(SnapshotError) -> UnsafeRawBufferPointer? {
        do throws(SnapshotError) { return try reader.next() } catch {
            guard case .damaged(let damage) = error.code else { throw error }
            throw failure("at byte \(error.offsetBytes): \(damage)")
        }
    }

    private func failure(_ problem: String) -> SnapshotError {
        SnapshotError(.readBack(problem), file: reader.path)
    }
}

extension SnapshotError {
    /// Whether the file was written, but differs from the state.
    package var isFailedReadBack: Bool {
        if case .readBack = code { true } else { false }
    }
}
