/// The extent of the history for watches. Events that are in it cost a stream no memory.
package struct HistoryBounds: Sendable {
    package let oldestIndex: UInt64
    package let bytesMax: Int
}
