import TestSupport
import Testing

struct AnswerComparisonTests {
    private static func problems(_ method: String, etcd: String, kvd: String) -> [String] {
        func answer(ttl: String) -> HTTPResponse {
            let body = #"{"node":{"key":"/a","ttl":\#(ttl)}}"#
            return HTTPResponse(statusLine: "HTTP/1.1 200 OK", body: Array(body.utf8))
        }
        let request = TestRequest(method: method, target: "/v2/keys/a")
        return AnswerComparison(etcdNames: [], kvdNames: [])
            .problems(request, answer(ttl: etcd), answer(ttl: kvd))
    }

    @Test func aReadMayDifferByOneSecondAndAWriteByNone() {
        #expect(Self.problems("GET", etcd: "5", kvd: "4").isEmpty)
        #expect(Self.problems("GET", etcd: "5", kvd: "3") == ["ttl"])
        #expect(Self.problems("PUT", etcd: "5", kvd: "4") == ["ttl"])
    }

    @Test(arguments: ["GET", "PUT"], ["5.0", "null", #""5""#, "9223372036854775808"])
    func aTTLThatIsNoIntegerIsReported(method: String, ttl: String) {
        #expect(Self.problems(method, etcd: "5", kvd: ttl) == ["body"])
        #expect(Self.problems(method, etcd: ttl, kvd: "4.5") == ["body"])
    }

    @Test(arguments: ["GET", "PUT"], [Int.min, .max])
    func aTTLFarOffIsReported(method: String, ttl: Int) {
        #expect(Self.problems(method, etcd: "-5", kvd: "\(ttl)") == ["ttl"])
        #expect(Self.problems(method, etcd: "\(ttl)", kvd: "5") == ["ttl"])
    }
}
