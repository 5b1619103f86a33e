internal import V2Store

extension BenchmarkedPart {
    private static let value = [UInt8](repeating: 0x78, count: 128)
    private static let keyCount = 10_000

    private static func makeKeys() -> [[UInt8]] {
        (0..<keyCount).map { number in
            let digits = String(number)
            return bytes("/1/bench/" + String(repeating: "0", count: 16 - digits.count) + digits)
        }
    }

    /// Writes a value of 128 bytes.
    @discardableResult
    static func put(_ key: UnsafeRawBufferPointer, to store: Store) -> Event? {
        value.withUnsafeBytes { value in
            var command = Command(.put, path: key)
            command.value = value
            guard case .event(let event) = try? store.apply(command, now: 0) else { return nil }
            return event
        }
    }

    private static func filledStore(_ keys: [[UInt8]]) -> Store {
        let store = Store()
        for key in keys { key.withUnsafeBytes { _ = put($0, to: store) } }
        return store
    }

    static let store = [
        BenchmarkedPart("store: put over one of 10,000 keys") {
            let keys = makeKeys()
            let store = filledStore(keys)
            var next = 0
            return { count in
                for _ in 0..<count {
                    keys[next].withUnsafeBytes { use(put($0, to: store)) }
                    next = (next + 7919) % keyCount
                }
            }
        },
        BenchmarkedPart("store: get one of 10,000 keys") {
            let keys = makeKeys()
            let store = filledStore(keys)
            var next = 0
            return { count in
                for _ in 0..<count {
                    keys[next].withUnsafeBytes { use(try? store.get($0)) }
                    next = (next + 7919) % keyCount
                }
            }
        },
    ]
}
