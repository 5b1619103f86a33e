internal import Glibc

/// Puts the terminal in raw mode until `restore` is called.
struct RawTerminal {
    enum Key: Equatable {
        case text(String)
        case enter, tab, backspace, delete, interrupt, end, clear
        case left, right, up, down, home, last
        case cutEnd, cutStart, cutWord
        case other
    }

    private var before = termios()

    /// Returns nil if standard input is not a terminal.
    init?() {
        guard tcgetattr(STDIN_FILENO, &before) == 0 else { return nil }
        var raw = before
        cfmakeraw(&raw)
        guard tcsetattr(STDIN_FILENO, TCSADRAIN, &raw) == 0 else { return nil }
    }

    func restore() {
        var before = before
        tcsetattr(STDIN_FILENO, TCSADRAIN, &before)
    }

    /// Waits for a key; nil at the end of the input.
    static func nextKey() -> Key? {
        guard let byte = nextByte() else { return nil }
        switch byte {
        case 1: return .home
        case 2: return .left
        case 3: return .interrupt
        case 4: return .end
        case 5: return .last
        case 6: return .right
        case 8, 127: return .backspace
        case 9: return .tab
        case 10, 13: return .enter
        case 11: return .cutEnd
        case 12: return .clear
        case 14: return .down
        case 16: return .up
        case 21: return .cutStart
        case 23: return .cutWord
        case 27: return escapeSequence()
        case 0..<32: return .other
        default: return character(byte)
        }
    }

    private static func escapeSequence() -> Key {
        guard let kind = nextByte(), kind == UInt8(ascii: "[") || kind == UInt8(ascii: "O"),
            let byte = nextByte()
        else { return .other }
        switch byte {
        case UInt8(ascii: "A"): return .up
        case UInt8(ascii: "B"): return .down
        case UInt8(ascii: "C"): return .right
        case UInt8(ascii: "D"): return .left
        case UInt8(ascii: "H"): return .home
        case UInt8(ascii: "F"): return .last
        case UInt8(ascii: "0")...UInt8(ascii: "9"):
            // Parameters end at a letter or a tilde, as in `3~` for delete or `1;5D` for Ctrl-Left.
            var rest: [UInt8] = []
            while rest.count < 16, let next = nextByte() {
                rest.append(next)
                guard (0x20...0x3F).contains(next) else { break }
            }
            guard rest == [UInt8(ascii: "~")] else { return .other }
            switch byte {
            case UInt8(ascii: "3"): return .delete
            case UInt8(ascii: "1"), UInt8(ascii: "7"): return .home
            case UInt8(ascii: "4"), UInt8(ascii: "8"): return .last
            default: return .other
            }
        default: return .other
        }
    }

    private static func character(_ first: UInt8) -> Key {
        let count = first < 0xC0 ? 0 : first < 0xE0 ? 1 : first < 0xF0 ? 2 : 3
        var bytes = [first]
        for _ in 0..<count { if let byte = nextByte() { bytes.append(byte) } }
        return .text(String(decoding: bytes, as: UTF8.self))
    }

    private static func nextByte() -> UInt8? {
        var byte: UInt8 = 0
        while true {
            let count = read(STDIN_FILENO, &byte, 1)
            if count < 0, errno == EINTR { continue }
            return count == 1 ? byte : nil
        }
    }
}
