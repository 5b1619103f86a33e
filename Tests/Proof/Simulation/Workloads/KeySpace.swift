import Models

/// The keys that clients use, with the history of each.
struct KeySpace {
    private var histories: [KeyHistory]
    /// The number in each key's name. When a key's history is full, the next free name replaces it.
    private var names: [Int]
    private var lastName: Int
    private(set) var lastValue: KeyOperation.Value = KeyOperation.absent
    private let limits = KeyHistory.Limits()

    init(count: Int) {
        histories = (0..<count).map { _ in KeyHistory() }
        names = Array(0..<count)
        lastName = count - 1
    }

    var count: Int { histories.count }

    mutating func newValue() -> KeyOperation.Value {
        lastValue += 1
        return lastValue
    }

    /// Every third key is in a directory.
    func path(_ key: Int) -> [UInt8] {
        let name = names[key]
        return Array(name % 3 == 0 ? "/1/d\(name % 7)/k\(name)".utf8 : "/1/k\(name)".utf8)
    }

    /// Returns a value that the key may have.
    func guess(_ key: Int) -> KeyOperation.Value {
        for operation in histories[key].operations.reversed() {
            switch operation.input {
            case .set(let value), .create(let value), .update(let value), .swap(_, let value):
                return value
            default: continue
            }
        }
        return lastValue
    }

    // MARK: Histories

    /// Checks a full history once no operation waits, and replaces the key.
    mutating func replaceIfFull(_ key: Int, _ coverage: inout Coverage) throws(Violation) {
        guard isFull(key), histories[key].pendingCount == 0 else { return }
        try Self.check(histories[key])
        coverage.count(.historyChecked)
        histories[key] = KeyHistory()
        lastName += 1
        names[key] = lastName
    }

    private static func check(_ history: KeyHistory) throws(Violation) {
        guard let failure = history.check() else { return }
        throw Violation("linearizability", "\(failure)")
    }

    func isFull(_ key: Int) -> Bool { histories[key].isFull(limits) }

    mutating func checkAll(_ coverage: inout Coverage) throws(Violation) {
        for history in histories {
            try Self.check(history)
            coverage.count(.historyChecked)
        }
    }

    mutating func call(
        _ key: Int, _ input: KeyOperation.Input, client: Int, at step: UInt64
    ) -> Int {
        histories[key].call(input, client: client, at: step)
    }

    mutating func answer(
        _ key: Int, _ position: Int, _ output: KeyOperation.Output, at step: UInt64
    ) {
        histories[key].answer(position, output, at: step)
    }

    mutating func giveUp(_ key: Int, _ position: Int) { histories[key].giveUp(position) }
    mutating func takeBack(_ key: Int, _ position: Int) { histories[key].takeBack(position) }

    // MARK: Values

    /// The value as stored. Lengths differ.
    static func bytes(_ value: KeyOperation.Value) -> [UInt8] {
        Array("v\(value)".utf8) + [UInt8](repeating: UInt8(ascii: "."), count: Int(value % 97))
    }

    static func value(_ bytes: UnsafeRawBufferPointer) -> KeyOperation.Value {
        var value: KeyOperation.Value = 0
        for byte in bytes.dropFirst() {
            guard byte != UInt8(ascii: ".") else { break }
            value = value &* 10 &+ KeyOperation.Value(byte &- UInt8(ascii: "0"))
        }
        return value
    }
}
