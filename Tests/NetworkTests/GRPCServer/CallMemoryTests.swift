import ClientPort
import Testing

@testable import GRPCServer

@Suite struct CallMemoryTests {
    @Test func allLoopsTogetherChargeHalfOfTheRequestMemory() {
        var settings = GRPCSettings()
        (settings.memoryBytesMax, settings.loanBytesMax) = (16 << 20, 100 << 20)
        let (lender, loans) = (Budget(limit: 64 << 20), Budget(limit: .max))
        let loops = (0..<4).map { _ in CallMemory(settings, lender: lender, loans: loans) }
        for loop in loops { loop.heldBytes = 80 << 20 }
        #expect(lender.used == 32 << 20)
        #expect(loops.allSatisfy { $0.isExhausted(forHolderOf: 1 << 20) })
        for loop in loops { loop.heldBytes = 0 }
        #expect(lender.used == 0 && loans.used == 0)
    }
}
