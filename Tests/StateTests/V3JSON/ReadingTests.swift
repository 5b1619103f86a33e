import Testing
import V3Model

@Suite struct ReadingTests {
    private func range(_ json: String) throws -> RangeRequest {
        try RangeRequest(json: Array(json.utf8))
    }

    @Test(arguments: [
        #"{"key":"+/8=","range_end":"AA==","limit":"-20","sort_order":"DESCEND"}"#,
        #"{"key":"-_8","rangeEnd":"AA","limit":-20,"sortOrder":2}"#,
        #" {"sort_order" : 2, "limit":-2.0e1,"key":"+\/\n8=","range_end":"A\u0041=="} rest"#,
        #"{"key":"AA==","key":"+/8=","range_end":"AA==","limit":"-200E-1","sort_order":2}"#,
        #"{"Key":[{"a":[1,null]},"}"],"key":"+/8=","range_end":"AA==","revision":null,"#
            + #""limit":-20,"keys_only":false,"sort_order":2}"#,
    ])
    func takesEverySpelling(_ json: String) throws {
        #expect(
            try range(json)
                == RangeRequest(key: [251, 255], rangeEnd: [0], limit: -20, sortOrder: .descend))
    }

    @Test(arguments: [
        ("[]", "an object"), ("null", "an object"), ("\0", "an object"), ("{", "a string"),
        (#"{"key" "a"}"#, "a colon"), (#"{"limit":1 "key":""}"#, "a comma"),
        (#"{"limit":1,}"#, "a string"),
        (#"{"key":"a b="}"#, "base64 for key"), (#"{"key":"YWJjZ"}"#, "base64"),
        (#"{"key":"YQ==YQ=="}"#, "base64"), (#"{"key":"YQ="}"#, "base64"),
        (#"{"key":5}"#, "a string for key"),
        (#"{"limit":1.5}"#, "a whole number"), (#"{"limit":""}"#, "a whole number"),
        (#"{"limit":9223372036854775808}"#, "a whole number"),
        (#"{"limit":1e400}"#, "a whole number"),
        (#"{"limit":"#, "a whole number"), (#"{"keys_only":"true"}"#, "true or false"),
        (#"{"sort_order":"descend"}"#, "one of NONE, ASCEND, DESCEND"),
        (#"{"other":word}"#, "a value"),
    ])
    func namesWhatItExpected(_ json: String, _ expected: String) {
        let error = #expect(throws: JSONMessageError.self) { try range(json) }
        #expect(error?.description.hasPrefix("expected " + expected) == true)
    }

    @Test func numbersKeepAllTheirBits() throws {
        #expect(try range(#"{"limit":-9223372036854775808}"#).limit == .min)
        #expect(try range(#"{"limit":9.223372036854775807e18}"#).limit == .max)
        #expect(
            try MemberRemoveRequest(json: Array(#"{"ID":18446744073709551615}"#.utf8)).id == .max)
        #expect(throws: JSONMessageError.self) {
            try MemberRemoveRequest(json: Array(#"{"ID":-1}"#.utf8))
        }
    }

    @Test func refusesTwoListsOfOneName() {
        #expect(throws: JSONMessageError.self) {
            try TxnRequest(json: Array(#"{"success":[],"success":[]}"#.utf8))
        }
    }

    @Test(arguments: [#"{"success":[{"request_txn":"#, #"{"other":"#, #"{"other":[[[["#])
    func refusesEndlessNesting(_ level: String) {
        let json = Array(String(repeating: level, count: 100_000).utf8)
        let error = #expect(throws: JSONMessageError.self) { try TxnRequest(json: json) }
        #expect(error?.description.hasPrefix("expected less nesting") == true)
    }
}
