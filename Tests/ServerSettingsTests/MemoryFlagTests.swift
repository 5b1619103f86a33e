import Testing

@testable import ServerSettings

@Suite struct MemoryFlagTests {
    @Test(arguments: [("0", nil), ("1073741824", 1 << 30), ("512", -1)] as [(String, Int?)])
    func takesBytesAndRefusesMegabytes(text: String, expected: Int?) {
        let result = Configuration.read(
            arguments: ["--max-memory-bytes", text], environment: [:], machine: HostEnvironment())
        switch result {
        case .run(let configuration): #expect(configuration.memoryBytesMax == expected)
        case .exit(let report): #expect(expected == -1 && "\(report)".contains("It counts bytes"))
        }
    }
}
