import GRPCServer
import RouteServer
import V3Model

/// Writes the messages and the status of a call as an HTTP response.
///
///     one answer, small    held until the status is known, then sent with its length
///     one answer, large    chunks; a failure cuts the connection
///     a stream             one chunk for each line; a failure is the last line
struct AnswerWriter {
    /// An answer that is larger leaves in chunks of about this size.
    private static let pieceBytes = 64 << 10
    /// Some clients take each chunk of a stream for a line, so only a longer line is split.
    private static let lineBytesMax = 8 << 20
    /// While memory is short, every answer and line leaves in chunks of this size.
    static let shortPieceBytes = 8 << 10

    private let response: MountedResponse
    private let schema: JSONSchema
    let isStream: Bool
    private var translator: WireToJSON?
    private var json: [UInt8] = []
    private var hasBegun = false
    private var unsentBytes = 0

    init(_ route: GatewayRoute, _ response: MountedResponse) {
        (self.response, schema) = (response, route.response)
        isStream = route.traits.contains(.manyAnswers)
    }

    var isWithinMessage: Bool { translator != nil }

    /// The JSON here, and the chunks that have filled the connection.
    var heldBytes: Int { json.count + (response.hasRoom ? 0 : unsentBytes) }

    /// Called before a turn's output.
    mutating func beginTurn() { if response.hasRoom { unsentBytes = 0 } }

    mutating func beginMessage(size: Int) {
        if isStream { json += #"{"result":"#.utf8 }
        translator = WireToJSON(schema, size: size)
    }

    mutating func add(_ bytes: UnsafeRawBufferPointer, isShort: Bool) {
        let usual = isStream ? Self.lineBytesMax : Self.pieceBytes
        if json.count >= (isShort ? Self.shortPieceBytes : usual) { sendChunk() }
        translator?.add(bytes, to: &json)
    }

    /// Returns false if the bytes were not a message of the announced size.
    mutating func endMessage() -> Bool {
        guard translator.take()?.isComplete == true else { return false }
        guard isStream else { return true }
        json += "}\n".utf8
        sendChunk()
        return true
    }

    private mutating func sendChunk() {
        if !exchange(&hasBegun, with: true) { response.begin() }
        unsentBytes += json.count
        response.write(exchange(&json, with: []))
    }

    func finish(_ status: CallStatus) {
        let isOK = status.code == 0
        let rest = isOK ? json : isStream ? status.jsonLine : status.json
        guard hasBegun else {
            return response.send(status: isOK ? 200 : status.httpStatus, json: rest)
        }
        guard isOK || isStream else { return response.cut() }
        response.write(rest)
        response.end()
    }
}
