import Platform
import Testing
import TextFormats

@Suite struct JSONScannerTests {
    private func pulled(_ json: [UInt8]) -> (text: [UInt8], expected: String?, offset: Int) {
        json.withUnsafeBytes { bytes in
            var (pull, text) = (JSONPull(bytes), [UInt8]())
            pull.string(into: &text)
            return (text, pull.fault.map { "\($0.expected)" }, pull.offset)
        }
    }

    @Test func bothReadersDecodeWhatTheWriterEscapes() throws {
        var random = SplitMix64(seed: 3)
        let alphabet = Array("ab\"\\/<>&\n\r\t\0\u{1f}\u{7f}é€😀\u{2028}\u{2029}".unicodeScalars)
        for _ in 0..<2000 {
            var text = ""
            for _ in 0..<Int.random(in: 0...24, using: &random) {
                text.unicodeScalars.append(try #require(alphabet.randomElement(using: &random)))
            }
            let json = Array(JSONText.quoted(text).utf8)
            #expect(try JSONValue(parsing: json) == .string(text))
            #expect(pulled(json).text == Array(text.utf8))
            let count = json.withUnsafeBytes { JSONPull($0).stringBytesMin }
            #expect((text.unicodeScalars.count...text.utf8.count).contains(count))
            let cut = json.prefix(random.below(json.count))
            #expect(cut.withUnsafeBytes { JSONPull($0).stringBytesMin } <= count)
        }
    }

    @Test func thePullReaderCopiesControlCharactersAndInvalidUTF8() {
        let read = pulled([0x22, 0x01, 0xFF, 0x22])
        #expect(read.text == [0x01, 0xFF] && read.expected == nil)
    }

    @Test func anUnpairedSurrogateKeepsTheNextEscape() {
        #expect(pulled(Array(#""\ud83d\u0041\ud83d\n""#.utf8)).text == Array("�A�\n".utf8))
        #expect(pulled(Array(#""\ud83d\uDE00""#.utf8)).text == Array("😀".utf8))
    }

    @Test(arguments: [
        (#""ab"#, "the end of a string", 3), (#""\x""#, "an escape that JSON has", 2),
        (#""\u12g4""#, "four hex digits", 5), (#""\ud83d\u1"#, "the end of a string", 10),
    ])
    func bothReadersReportTheInvalidByte(_ text: String, _ expected: String, _ offset: Int) {
        let json = Array(text.utf8)
        #expect(pulled(json).expected == expected && pulled(json).offset == offset)
        let error = #expect(throws: JSONError.self) { try JSONValue(parsing: json) }
        #expect(error?.offset == offset)
    }
}
