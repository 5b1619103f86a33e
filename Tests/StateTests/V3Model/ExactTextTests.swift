import Testing
import V3Model

@Suite struct ExactTextTests {
    /// These begin, continue and end the sequences of UTF-8, those of the stand-ins among them.
    private static let alphabet: [UInt8] = [0x41, 0x80, 0x8F, 0xBD, 0xBF, 0xC3, 0xEF, 0xF4, 0xFF]

    @Test func allBytesComeBack() throws {
        var texts: [[UInt8]] = [[]]
        for _ in 0..<4 {
            texts = texts.flatMap { text in Self.alphabet.map { text + [$0] } }
            #expect(texts.filter { String(exactBytes: $0).exactBytes != $0 } == [])
        }
    }

    @Test func aMessageKeepsTheBytesOfItsTexts() throws {
        let wire: [UInt8] = [0x0A, 2, 0xC3, 0xBC, 0x12, 3, 0x67, 0xFC, 0x6E]
        let request = try AuthenticateRequest.decode(wire)
        #expect(request.name == "ü" && request.encoded() == wire)
    }
}
