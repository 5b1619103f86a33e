import NIOCore
import Testing

@testable import GRPCServer

@Suite struct RefusalReportTests {
    /// Returns what a new connection reports after the frame.
    private func reports(after frame: [UInt8]) -> [String] {
        let session = GRPCSession(MethodTable([:]), GRPCSettings())
        defer { session.close() }
        var (reports, output) = ([String](), ByteBuffer())
        session.events.refused = { what, _ in reports.append(what) }
        let settings: [UInt8] = [0, 0, 0, 4, 0, 0, 0, 0, 0]
        (GRPCService.preface + settings + frame).withUnsafeBytes { session.receive($0, now: 0) }
        _ = session.produce(into: &output, bytesMax: 1 << 20)
        return reports
    }

    @Test func theGoodbyeOfAGoClientIsNotReported() {
        let goAwayAfterStream1: [UInt8] = [0, 0, 8, 7, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0]
        #expect(reports(after: goAwayAfterStream1) == [])
    }

    @Test func anInvalidFrameIsReported() {
        let windowUpdateBy0: [UInt8] = [0, 0, 4, 8, 0, 0, 0, 0, 0, 0, 0, 0, 0]
        #expect(reports(after: windowUpdateBy0).contains { $0.hasPrefix("a connection") })
    }
}
