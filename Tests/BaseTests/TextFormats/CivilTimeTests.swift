import Testing
import TextFormats

@Suite struct CivilTimeTests {
    @Test(arguments: [
        (1_795_428_322_550_117_175, "2026-11-23T10:05:22.550117175Z"),
        (1_795_428_322_550_000_000, "2026-11-23T10:05:22.55Z"),
        (1_795_428_322_000_000_000, "2026-11-23T10:05:22Z"), (0, "1970-01-01T00:00:00Z"),
        (951_782_400_000_000_001, "2000-02-29T00:00:00.000000001Z"),
    ])
    func timesAreWrittenAndRead(_ nanoseconds: Int64, _ text: String) {
        #expect(CivilTime(unixNanoseconds: nanoseconds).rfc3339 == text)
        #expect(CivilTime.unixNanoseconds(rfc3339: text) == nanoseconds)
    }

    @Test func zonesAreRead() {
        let utc = CivilTime.unixNanoseconds(rfc3339: "2026-11-23T10:05:22Z")
        #expect(CivilTime.unixNanoseconds(rfc3339: "2026-11-23T12:35:22+02:30") == utc)
        #expect(CivilTime.unixNanoseconds(rfc3339: "2026-11-23T02:05:22-08:00") == utc)
    }

    /// Any server may listen at a peer's URL and answer anything.
    @Test(arguments: [
        "", "2026", "2026-11-23 10:05:22Z", "2026-11-23T10:05:22", "2026-11-23T10:05:22.Z",
        "9999-12-31T23:59:59Z", "0000-00-00T00:00:00Z", "1200-01-01T00:00:00Z",
        "2261-99-99T99:99:99Z",
    ])
    func otherTextsAreRefused(_ text: String) {
        #expect(CivilTime.unixNanoseconds(rfc3339: text) == nil)
    }

    @Test func httpDate() {
        let time = CivilTime(unixNanoseconds: 1_795_428_322_550_117_175)
        #expect(time.httpDate == "Mon, 23 Nov 2026 10:05:22 GMT")
    }
}
