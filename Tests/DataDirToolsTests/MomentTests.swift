import DataDirTools
import Testing

@Suite struct MomentTests {
    private let time: Int64 = 1_798_526_312_000_000_000

    @Test(arguments: [
        "2026-12-29T06:38:32Z", "2026-12-29 06:38:32+00:00", "2026-12-29 07:38:32+01",
        "2026-12-29T01:08:32.000000-0530", "2026-12-29 07:38:32 +0100 CET", "20261229T063832Z",
        " 2026/12/29 06:38:32,0 UTC\n", "Tue Dec 29 06:38:32 UTC 2026", "<2026-12-29t06:38:32z",
        "Tue, 29 Dec 2026 06:38:32 GMT", "Tue 2026-12-29 06:38:32 UTC", "7d ago", "1 week ago",
        "10080 min ago", "6d23h 60 mins ago",
    ])
    func pastedTimesAreUnderstood(_ text: String) {
        #expect(RestorePoint.moment(text, now: time + 7 * 86_400_000_000_000) == time)
    }

    @Test(arguments: [
        "", "2026-12-29", "06:38:32", "2026-02-30T06:38:32Z", "2026-12-29 06:38:32 XYZ", "5 ago",
        "Tue Dec 29 06:38:32 PM UTC 2026", "1 month ago", "9999-01-01 00:00", "99999999999w ago",
    ])
    func otherTextsAreRefused(_ text: String) {
        #expect(RestorePoint.moment(text, now: time) == nil)
    }
}
