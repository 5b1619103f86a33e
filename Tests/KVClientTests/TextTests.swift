import Foundation
import Platform
import Testing

@testable import KVClient

/// Encoding and decoding, without a server.
@Suite struct TextTests {
    /// Returns random bytes, biased towards characters that are special to the parsers.
    private func bytes(_ random: inout SplitMix64) -> [UInt8] {
        let marks = Array("%/?&=+ ;#\n\"\\{}[]:,0123456789abcT-Z.".utf8)
        return (0..<Int.random(in: 0..<40, using: &random)).map { _ in
            Bool.random(using: &random)
                ? marks.randomElement(using: &random) ?? 0
                : UInt8.random(in: 0...255, using: &random)
        }
    }

    @Test func percentEncodingKeepsEveryByte() {
        var random = SplitMix64(seed: 1)
        for _ in 0..<2000 {
            let original = bytes(&random)
            for isPath in [true, false] {
                let text =
                    isPath ? PercentEncoding.path(original) : PercentEncoding.field(original)
                #expect(text.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7f && $0 != 0x22 })
                #expect(!text.contains("?") && !text.contains("#"))
                #expect(decoded(text, plusIsSpace: !isPath) == original)
            }
        }
    }

    private func decoded(_ text: String, plusIsSpace: Bool) -> [UInt8] {
        var (result, rest) = ([UInt8](), Array(text.utf8)[...])
        while let byte = rest.popFirst() {
            if byte == UInt8(ascii: "%") {
                result.append(
                    UInt8(String(decoding: rest.prefix(2), as: UTF8.self), radix: 16) ?? 0)
                rest = rest.dropFirst(2)
            } else {
                result.append(plusIsSpace && byte == UInt8(ascii: "+") ? 0x20 : byte)
            }
        }
        return result
    }

    /// The lines do not depend on how the body is split into chunks.
    @Test func splitsLinesAcrossChunks() {
        var random = SplitMix64(seed: 2)
        for _ in 0..<1000 {
            let body = bytes(&random) + bytes(&random)
            var (splitter, lines, rest) = (LineSplitter(), [[UInt8]](), body[...])
            while !rest.isEmpty {
                let piece = rest.prefix(Int.random(in: 1...7, using: &random))
                rest = rest.dropFirst(piece.count)
                splitter.append(Array(piece))
                while let line = splitter.next() { lines.append(line) }
            }
            let whole = body.split(
                separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false
            ).dropLast().map(Array.init)
            #expect(lines == whole)
        }
    }

    @Test func parsesTimestamps() {
        let expected = Date(timeIntervalSince1970: 1_795_428_867)
        #expect(Timestamp.date("2026-11-23T10:14:27Z") == expected)
        #expect(Timestamp.date("2026-11-23T11:14:27+01:00") == expected)
        #expect(
            Timestamp.date("2026-11-23T10:14:27.5Z") == expected.addingTimeInterval(0.5))
        #expect(Timestamp.date("1970-01-01T00:00:00Z") == Date(timeIntervalSince1970: 0))
        #expect(Timestamp.date("2000-02-29T00:00:00Z") == Date(timeIntervalSince1970: 951_782_400))
        for text in ["", "2026-13-01T00:00:00Z", "2026-11-23 10:14:27Z", "2026-11-23T10:14:27"] {
            #expect(Timestamp.date(text) == nil)
        }
        var random = SplitMix64(seed: 3)
        for _ in 0..<2000 { _ = Timestamp.date(String(decoding: bytes(&random), as: UTF8.self)) }
    }

    @Test func decodesTreesAsFoundationDoes() throws {
        var random = SplitMix64(seed: 5)
        func tree(_ depth: Int) -> KVClient.Node {
            let text = String(decoding: bytes(&random), as: UTF8.self)
            let children = (0..<random.below(depth + 1)).map { _ in tree(depth - 1) }
            return KVClient.Node(
                key: "/" + text, value: children.isEmpty ? text : nil,
                isDirectory: !children.isEmpty,
                children: children, createdIndex: random.next(), modifiedIndex: random.next(),
                secondsToLive: depth == 1 ? -3 : nil)
        }
        for _ in 0..<200 {
            let node = tree(4)
            let json = Array(#"{"action":"get","node":"#.utf8) + (try JSONEncoder().encode(node))
            #expect(KeysBody(json + [UInt8(ascii: "}")])?.node == node)
            #expect(KeysBody(json) == nil)
        }
    }

    @Test(arguments: [1024, 100_000]) func decodesDeepTreesUpToALimit(depth: Int) {
        let nodes =
            String(repeating: #"{"nodes":["#, count: depth) + "{}"
            + String(repeating: "]}", count: depth)
        let body = KeysBody(Array(#"{"action":"get","node":\#(nodes)}"#.utf8))
        #expect((body != nil) == (depth < KeysBody.depthMax))
    }

    /// Decoding a corrupted answer succeeds or returns nil. It never crashes.
    @Test func corruptResponsesNeverTrap() {
        let whole = Array(
            #"{"action":"set","node":{"key":"/a","value":"1","modifiedIndex":4,"createdIndex":4}}"#
                .utf8)
        #expect(KeysBody(whole)?.node.value == "1")
        var random = SplitMix64(seed: 4)
        for _ in 0..<2000 {
            var bytes = whole
            for _ in 0..<Int.random(in: 1...3, using: &random) {
                let place = Int.random(in: 0..<bytes.count, using: &random)
                bytes[place] = UInt8.random(in: 0...255, using: &random)
            }
            _ = KeysBody(bytes)
            _ = JSON.decode(EtcdError.self, Array(bytes.prefix(random.below(bytes.count + 1))))
        }
    }
}
