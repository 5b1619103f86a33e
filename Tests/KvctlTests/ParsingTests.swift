import KVClient
import Platform
import Testing
import TextFormats

@testable import KvctlCommands

/// Parses command lines as Go's packages do.
@Suite struct ParsingTests {
    private let flags = [
        GoFlag("debug", usage: ""), GoFlag("output", "o", kind: .text("simple"), usage: ""),
        GoFlag("ttl", kind: .number("0"), usage: ""), GoFlag("roles", kind: .list, usage: ""),
        GoFlag("timeout", kind: .duration("1s"), usage: ""),
    ]

    private func parse(_ line: String) -> GoFlagSet {
        GoFlagSet(flags, parsing: line.split(separator: " ").map { CommandWord($0) })
    }

    @Test func flagsEndAtTheFirstArgument() {
        let set = parse("-debug --ttl=5 -o json --roles a --roles b get --ttl 7")
        #expect(!set.isBroken && set.bool("debug") && set.integer("ttl") == 5)
        #expect(set.text("output") == "json" && set.text("o") == "json")
        #expect(set.all("roles").map(\.text) == ["a", "b"])
        #expect(set.arguments.map(\.text) == ["get", "--ttl", "7"])
        #expect(set.duration("timeout") == .seconds(1))
        #expect(parse("-- -debug").arguments == ["-debug"])
        #expect(parse("- x").arguments == ["-", "x"])
        for line in ["--nosuch", "--ttl", "--ttl x", "--=x", "---debug", "--debug=x", "-"] {
            #expect(parse(line).isBroken == (line != "-"), "\(line)")
        }
    }

    @Test func parsesAndPrintsURLs() throws {
        for text in [
            "http://127.0.0.1:2379", "https://[::1]:2379", "http://host/path", "localhost:2379",
            "http://host:2379/a%20b?x=y",
        ] { #expect(try GoURL(parsing: text).text == text) }
        #expect(try GoURL(parsing: "http://host").host == "host")
        #expect(try GoURL(parsing: "http://me:secret@host:1").address == "host:1")
        for (text, reason) in [
            ("http://[::1", "missing ']' in host"),
            ("http://a:1 ", #"invalid port ":1 " after host"#),
            ("http://%41", #"invalid URL escape "%41""#),
            ("http://a/%zz", #"invalid URL escape "%zz""#),
            ("http://a/%", #"invalid URL escape "%""#),
            ("http://a^", #"invalid character "^" in host name"#),
        ] {
            let error = #expect(throws: ClusterError.self) { try GoURL(parsing: text) }
            #expect(error?.description == "parse \"\(text)\": \(reason)")
        }
        #expect(PercentEncoding.canonicalPath(Array("//a/./b/../c/".utf8)) == Array("/a/c/".utf8))
        #expect(PercentEncoding.canonicalPath([]) == Array("/".utf8))
        #expect(PercentEncoding.canonicalPath(Array("../..".utf8)) == Array("/".utf8))
    }

    @Test func splitsShellWords() {
        #expect(
            ShellWords.split(#"set /a 'b c' "d\"e" f\ g ''"#) == [
                "set", "/a", "b c", "d\"e", "f g", "",
            ])
        #expect(ShellWords.split("  ") == [])
        #expect(ShellWords.split("'open") == nil)
        #expect(ShellWords.split("end\\") == nil)
    }

    @Test func editsATypedLine() {
        var line = LineBuffer("set /a one")
        line.deleteWord()
        line.insert("zwölf")
        line.move(by: -2)
        line.deleteBackward()
        line.deleteForward()
        #expect(line.text == "set /a zwf" && line.beforeCursor == "set /a zw")
        line.deleteToEnd()
        line.moveToStart()
        line.insert("x")
        line.move(by: 100)
        #expect(line.text == "xset /a zw" && line.cursor == 10)
    }

    @Test func printsRequestsAsCurlCommands() {
        let line = CurlLine(tls: TLSFiles(trustedAuthorities: "/my ca.pem"), user: "root")
        let request = HTTPRequest(
            "PUT", "http://h:1/v2/keys/a?x=1", headers: [("Authorization", "Basic secret")],
            body: Array("value=it's".utf8))
        #expect(
            line.text(request)
                == #"curl -X PUT --user root --cacert '/my ca.pem' --data-raw 'value=it'\''s' "#
                + "'http://h:1/v2/keys/a?x=1'"
        )
    }

    /// Arbitrary bytes on the command line do not crash the program.
    @Test func survivesRandomBytes() {
        var random = SplitMix64(seed: 7)
        let marks = Array("-=+:/%. _0x1hms\"'\\[]@?#".utf8)
        for _ in 0..<5000 {
            let words = (0..<Int.random(in: 0...4, using: &random)).map { _ in
                CommandWord(
                    bytes: (0..<Int.random(in: 0...12, using: &random)).map { _ in
                        Bool.random(using: &random)
                            ? marks.randomElement(using: &random) ?? 0
                            : UInt8.random(in: 1...255, using: &random)
                    })
            }
            _ = GoFlagSet(flags, parsing: words)
            for text in words.map(\.text) {
                _ = GoValue.integer(text)
                _ = GoValue.duration(text)
                _ = ShellWords.split(text)
                _ = GoText.quoted(text)
                if let url = try? GoURL(parsing: text) { _ = url.text }
            }
            for word in words {
                let canonical = PercentEncoding.canonicalPath(word.bytes)
                #expect(canonical.first == UInt8(ascii: "/"))
                #expect(PercentEncoding.canonicalPath(canonical) == canonical)
            }
        }
    }
}
