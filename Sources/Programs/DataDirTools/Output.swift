import TextFormats

/// Collects text, and writes it in large pieces. Drops the rest once the reader is gone.
package final class Output {
    /// The result of writing a piece.
    package enum Fate: Equatable, Sendable {
        case written
        /// The reader has closed the pipe, like `head`.
        case nobodyReads
        /// Writing failed with this errno, so the output is incomplete.
        case failed(Int32)
    }

    private let sink: ([UInt8]) -> Fate
    private var buffer: [UInt8] = []
    /// Whether nothing more can be written.
    package private(set) var isClosed = false
    /// The errno if writing failed.
    package private(set) var failure: Int32?

    private static let pieceBytes = 64 << 10

    package init(_ sink: @escaping ([UInt8]) -> Fate) { self.sink = sink }

    package func line(_ text: String) {
        guard !isClosed else { return }
        buffer.append(contentsOf: text.utf8)
        endLine()
    }

    func line(_ json: JSONObject) {
        guard !isClosed else { return }
        buffer.append(contentsOf: json.bytes)
        endLine()
    }

    private func endLine() {
        buffer.append(UInt8(ascii: "\n"))
        if buffer.count >= Self.pieceBytes { flush() }
    }

    package func flush() {
        guard !buffer.isEmpty, !isClosed else { return }
        switch sink(buffer) {
        case .written: break
        case .nobodyReads: isClosed = true
        case .failed(let errno): (isClosed, failure) = (true, errno)
        }
        buffer.removeAll(keepingCapacity: true)
    }
}
