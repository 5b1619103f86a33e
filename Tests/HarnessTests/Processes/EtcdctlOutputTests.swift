import ProcessSupport
import Testing

@Suite struct EtcdctlOutputTests {
    @Test(arguments: [
        (#"{"ttl":699}"#, #"{"ttl":700}"#), ("TTL: 401", "TTL: 500"),
        (#""TTL" : 470"#, #""TTL" : 500"#), ("remaining(499s)", "remaining(500s)"),
    ])
    func elapsedTimeMakesNoDifference(output: String, recorded: String) {
        #expect(EtcdctlOutput.normalized(output) == recorded)
    }

    @Test(arguments: ["TTL: 0", "TTL: 400", "Index: 499", "ttl=499", "granted with TTL(499s)"])
    func otherNumbersStay(output: String) {
        #expect(EtcdctlOutput.normalized(output) == output)
    }
}
