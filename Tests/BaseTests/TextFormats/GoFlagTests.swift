import Platform
import Testing
import TextFormats

@Suite struct GoFlagTests {
    private func scan(_ words: [String]) -> (tokens: [GoFlagScanner.Token], rest: [String]) {
        var scanner = GoFlagScanner(words.map { Array($0.utf8) })
        var tokens: [GoFlagScanner.Token] = []
        while let token = scanner.next() { tokens.append(token) }
        #expect(scanner.next() == nil)
        return (tokens, scanner.rest.map { String(decoding: $0, as: UTF8.self) })
    }

    @Test func splitsAFlagAtItsFirstEqualsSign() {
        let expected: [GoFlagScanner.Token] = [
            .flag(name: "a", value: nil), .flag(name: "b", value: []),
            .flag(name: "c", value: Array("d=e".utf8)), .malformed("---f"), .malformed("-=g"),
        ]
        #expect(scan(["-a", "--b=", "-c=d=e", "---f", "-=g"]).tokens == expected)
    }

    @Test func flagsEndAtAnArgumentOrAfterTwoDashes() {
        #expect(scan(["-a", "b", "-c"]).rest == ["b", "-c"])
        #expect(scan(["-", "-c"]).rest == ["-", "-c"])
        #expect(scan(["--", "-c"]).rest == ["-c"])
    }

    @Test func everyWordBecomesATokenOrStaysAnArgument() {
        var random = SplitMix64(seed: 5)
        for _ in 0..<2000 {
            let words = (0..<4).map { _ in
                String(
                    Array("--=a").shuffled(using: &random).prefix(
                        .random(in: 0...4, using: &random)))
            }
            let (tokens, rest) = scan(words)
            let unread = Array(words.dropFirst(tokens.count))
            #expect(rest == (unread.first == "--" ? Array(unread.dropFirst()) : unread))
        }
    }

    @Test func parsesIntegerLiterals() {
        for (text, value) in [
            ("0", 0), ("-5", -5), ("+5", 5), ("010", 8), ("0x1F", 31), ("0b101", 5), ("0o17", 15),
            ("1_000", 1000),
            ("9223372036854775807", Int.max), ("-9223372036854775808", Int.min),
        ] { #expect(GoValue.integer(text) == value, "\(text)") }
        for text in [
            "", "-", "x", "08", "1.5", "--5", "+-5", " 5", "9223372036854775808", "_1", "1__0",
        ] {
            #expect(GoValue.integer(text) == nil, "\(text)")
        }
    }

    @Test func parsesDurations() {
        for (text, value) in [
            ("1s", Duration.seconds(1)), ("1m1.5s", .milliseconds(61_500)), ("0", .zero),
            ("-1h", .seconds(-3600)), ("300ms", .milliseconds(300)), (".5s", .milliseconds(500)),
            ("1.s", .seconds(1)), ("17µs", .microseconds(17)),
        ] { #expect(GoValue.duration(text) == value, "\(text)") }
        for text in ["", "1", "s", "1x", "1s2", ".s", "-", "1 s", "1..5s"] {
            #expect(GoValue.duration(text) == nil, "\(text)")
        }
    }
}
