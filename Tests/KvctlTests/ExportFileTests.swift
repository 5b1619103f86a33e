import KVClient
import Platform
import Testing

@testable import KvctlCommands

/// Reads exports as people and tools save them.
@Suite struct ExportFileTests {
    private func nodes(_ bytes: [UInt8], hasDirectories: Bool = true) throws -> [ImportedNode] {
        try ExportFile(utf8: InputFile.utf8(bytes), hasDirectories: hasDirectories).nodes
    }

    @Test(arguments: [
        #"{"key":"/a","value":"8080","ttl":30}\#r\#n{"key":"/b","dir":true}\#r\#n"#,
        #"\#u{FEFF}{\#n  "Key": "/a",\#n  "VALUE": 8080,\#n  "TTL": "30"\#n}"#
            + #"\#n{"key":"/b/","dir":"true"}"#,
        #"[{"key":"//a","value":"8080","ttl":30.0},{"key":"/b","dir":true,"value":null}]"#,
        #"{"action":"get","node":{"dir":true,"nodes":["#
            + #"{"key":"/a","value":"8080","ttl":30},{"key":"/b","dir":true}]}}"#,
    ])
    func everyFormGivesTheSameNodes(text: String) throws {
        var utf16: [UInt8] = [0xFF, 0xFE]
        for unit in text.utf16 { utf16 += [UInt8(unit & 255), UInt8(unit >> 8)] }
        for bytes in [Array(text.utf8), utf16] {
            let read = try nodes(bytes)
            #expect(read.map(\.key) == ["/a", "/b"] && read.map(\.value) == ["8080", nil])
            #expect(read.map(\.ttl) == [30, nil])
        }
    }

    @Test(arguments: [
        (#"{"key":"/b","value":"1",}"#, "does not allow"), (#"{"key":"/b","value":"1"#, "cut off"),
        (#"[{"key":"/b","value":"1"}"#, "cut off"), (#"{"key":"/b"}"#, "needs either"),
        (#"{"key":"b","value":"1"}"#, "begin with /"), (#"{"key":"/b","value":{}}"#, "as a string"),
        (#"{"key":"/b","value":"1","ttl":0}"#, "whole seconds"),
        ("key,value", "expected an object"),
        (#"{"key":"/b","value":"C:\data"}"#, "backslash"), (#"{"key":"/b","Key":"/c"}"#, "twice"),
        (#"{"key":"/b","valueBase64":"/w=="}"#, "--api 3"),
    ])
    func aMistakeNamesItsLineAndCause(text: String, cause: String) {
        let error = #expect(throws: ExportFile.ParseError.self) {
            try nodes(Array("{\"key\":\"/a\",\n\"value\":\"1\"}\n\(text)".utf8))
        }
        #expect(
            error?.line == 3 && error?.cause.contains(cause) == true, "\(String(describing: error))"
        )
    }

    @Test(arguments: ["1970-01-01T00:00:09Z", "1970-01-01 01:00:09+0100"])
    func anExpirationCountsFromTheExport(time: String) throws {
        let node = try nodes(
            Array(#"{"key":"/a","value":"","ttl":8,"expiration":"\#(time)"}"#.utf8))[0]
        #expect([0, 4_500_000_000, 9_000_000_000].map(node.secondsLeft) == [8, 5, 0])
    }

    @Test func keysOfV3ExpireWithTheirDirectory() throws {
        let text =
            #"{"key":"/d","dir":true,"ttl":9} {"key":"/d/a","value":""} {"key":"/e","value":""}"#
        let file = try ExportFile(utf8: Array(text.utf8), hasDirectories: false)
        #expect(file.keysWithoutDirectories.map(\.ttl) == [9, nil])
    }

    @Test func latin1IsRefusedAtItsLine() {
        let error = #expect(throws: InputFile.ReadError.self) {
            try nodes([0x0A, 0x22, 0xE9, 0x22])
        }
        #expect(error?.description.hasPrefix("line 2: is not UTF-8") == true)
    }

    @Test func anyBytesComeBackAndDamageNeverTraps() throws {
        var random = SplitMix64(seed: 30)
        let marks = Array("{}[]\",:\\\n/0é".utf8)
        func bytes() -> ByteString {
            ByteString(
                (0...random.below(8)).map { _ in
                    random.below(8) == 0
                        ? UInt8(random.below(256)) : marks[random.below(marks.count)]
                })
        }
        for _ in 0..<1000 {
            let entry = Entry(key: bytes(), value: bytes())
            var line = Array(try ExportFile.line(of: entry).utf8)
            #expect(
                try nodes(line, hasDirectories: false) == [
                    ImportedNode(line: 1, key: entry.key, value: entry.value)
                ])
            line.replaceSubrange(
                random.below(line.count)..., with: bytes().bytes + line.suffix(random.below(9)))
            _ = try? nodes(line)
            let shown = TerminalText.escaped(line)
            #expect(!shown.unicodeScalars.contains { $0.properties.generalCategory == .control })
        }
    }
}
