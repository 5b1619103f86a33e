import Testing

@testable import V2Store

@Suite struct KeyTableTests {
    /// Keys with equal halves all have the same tag, and so the same first slot.
    @Test(arguments: [UInt64(1), 1 << 40, 0x1_0000_0001, 0x9E37_79B9_7F4A_7C15])
    func agreesWithADictionary(step: UInt64) {
        var (table, model) = (KeyTable(), [UInt64: DroppedLevel.Entry]())
        var copy = (table: table, model: model)
        for number in 0..<UInt64(3000) {
            let key = (number * number % 701) &* step
            #expect(table[key] == model[key])
            table.set(key, DroppedLevel.Entry(below: number))
            model[key] = DroppedLevel.Entry(below: number)
            #expect(table.count == model.count)
            guard number % 1000 == 500 else { continue }
            copy = (table, model)
            table.removeAll()
            model = [:]
        }
        #expect(copy.table.all.allSatisfy { copy.model[$0.key] == $0.entry })
        #expect(copy.model.allSatisfy { copy.table[$0.key] == $0.value })
    }
}
