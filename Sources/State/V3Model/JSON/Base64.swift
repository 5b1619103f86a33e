/// Base64 as protobuf's JSON has it.
package enum Base64 {
    private static let alphabet = Array(
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/".utf8)
    private static let padding = UInt8(ascii: "=")

    /// The value of each digit of the standard and the URL alphabet, and 255 for other bytes.
    private static let values: [UInt8] = {
        var values = [UInt8](repeating: 255, count: 256)
        for (value, digit) in alphabet.enumerated() { values[Int(digit)] = UInt8(value) }
        (values[Int(UInt8(ascii: "-"))], values[Int(UInt8(ascii: "_"))]) = (62, 63)
        return values
    }()

    /// Appends `bytes` in the standard alphabet, with padding.
    package static func encode(_ bytes: UnsafeRawBufferPointer, to text: inout [UInt8]) {
        guard let source = bytes.baseAddress?.assumingMemoryBound(to: UInt8.self) else { return }
        let size = (bytes.count + 2) / 3 * 4
        text += [UInt8](unsafeUninitializedCapacity: size) { memory, count in
            guard let target = memory.baseAddress else { return }
            encode(source, count: bytes.count, to: target, digits: alphabet)
            count = size
        }
    }

    private static func encode(
        _ source: UnsafePointer<UInt8>, count: Int, to target: UnsafeMutablePointer<UInt8>,
        digits: UnsafePointer<UInt8>
    ) {
        var (source, left, target) = (source, count, target)
        while left > 0 {
            var group = Int(source[0]) &* 0x10000
            if left > 1 { group |= Int(source[1]) &* 0x100 }
            if left > 2 { group |= Int(source[2]) }
            target[0] = digits[group &>> 18]
            target[1] = digits[group &>> 12 & 63]
            target[2] = left > 1 ? digits[group &>> 6 & 63] : padding
            target[3] = left > 2 ? digits[group & 63] : padding
            (source, left, target) = (source + 3, left - 3, target + 4)
        }
    }

    /// Replaces `text` by the bytes that it stands for. Returns false if it is not base64.
    static func decode(_ text: inout [UInt8]) -> Bool {
        var (count, digitsCount, paddingCount, bits, bitsCount) = (0, 0, 0, 0, 0)
        let values = values
        let isValid = text.withUnsafeMutableBufferPointer { text in
            var source = 0
            while source < text.count {
                let byte = text[source]
                source += 1
                let value = values[Int(byte)]
                guard value < 64, paddingCount == 0 else {
                    if byte == padding {
                        paddingCount += 1
                    } else if byte != 10, byte != 13 {
                        return false
                    }
                    continue
                }
                (bits, bitsCount) = (bits << 6 & 0xffff | Int(value), bitsCount + 6)
                digitsCount += 1
                guard bitsCount >= 8 else { continue }
                bitsCount -= 8
                text[count] = UInt8(truncatingIfNeeded: bits >> bitsCount)
                count += 1
            }
            return true
        }
        text.removeLast(text.count - count)
        return isValid && digitsCount % 4 != 1
            && (paddingCount == 0 || paddingCount == (4 - digitsCount % 4) % 4)
    }
}
