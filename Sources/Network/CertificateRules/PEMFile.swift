package import NIOSSL

/// The blocks of a PEM file. BoringSSL skips a block without a word if anything precedes it on its
/// line, so it gets each block by itself, in the canonical form.
///
///     any text
///     -----BEGIN LABEL-----      after spaces, a byte order mark, or the end of another block
///     base64                     in lines of any length and indentation
///     -----END LABEL-----
///
/// The text is UTF-8, or UTF-16 with a byte order mark. Lines end with LF, CRLF or CR.
package struct PEMFile: Sendable {
    package struct Block: Equatable, Sendable {
        package let label: String
        /// Counts from 1.
        package let line: Int
        /// Without white space.
        fileprivate var body: [UInt8] = []
        fileprivate var isClosed = false

        /// The canonical form. A block that is cut off gets no end, so parsers refuse it.
        package func text(as label: String) -> [UInt8] {
            var text = Array("-----BEGIN \(label)-----\n".utf8)
            for start in stride(from: 0, to: body.count, by: 64) {
                text += body[start...].prefix(64) + [PEMFile.newline]
            }
            return isClosed ? text + "-----END \(label)-----\n".utf8 : text
        }
    }

    package private(set) var blocks: [Block] = []
    /// Whether a block is ignored because text precedes it on its line, as in a comment.
    package private(set) var hasHiddenBlock = false
    private var isInBlock = false

    private static let newline = UInt8(ascii: "\n")
    private static let begin = Array("-----BEGIN ".utf8)
    private static let end = Array("-----END ".utf8)
    private static let dashes = Array("-----".utf8)

    package init(_ bytes: [UInt8]) {
        for (index, line) in Self.lines(of: bytes).enumerated() {
            var rest = line
            while !rest.isEmpty { read(&rest, line: index + 1) }
        }
    }

    /// Returns all certificates, in their order. Blocks of other kinds are ignored.
    package func certificates() throws(PEMError) -> [NIOSSLCertificate] {
        let found = blocks.filter { ["CERTIFICATE", "X509 CERTIFICATE"].contains($0.label) }
        guard !found.isEmpty else { throw .missing(.certificate) }
        return try found.map { block throws(PEMError) in
            let text = block.text(as: "CERTIFICATE")
            guard let certificate = try? NIOSSLCertificate(bytes: text, format: .pem) else {
                throw .malformed(.certificate, line: block.line)
            }
            return certificate
        }
    }

    /// Returns the first private key. As in Go, its label need not name its encoding.
    package func privateKey() throws(PEMError) -> NIOSSLPrivateKey {
        guard let block = blocks.first(where: { $0.label.hasSuffix("PRIVATE KEY") }) else {
            throw .missing(.privateKey)
        }
        guard !block.label.hasPrefix("ENCRYPTED"), !block.body.starts(with: "Proc-Type:".utf8)
        else { throw .encryptedKey }
        for label in ["PRIVATE KEY", "RSA PRIVATE KEY", "EC PRIVATE KEY"] {
            let text = block.text(as: label)
            if let key = try? NIOSSLPrivateKey(bytes: text, format: .pem) { return key }
        }
        throw .malformed(.privateKey, line: block.line)
    }

    /// Consumes a mark, or else the rest of the line.
    private mutating func read(_ rest: inout ArraySlice<UInt8>, line: Int) {
        rest = rest.drop(while: Self.isBlank)
        if let label = Self.label(after: Self.begin, in: &rest) {
            blocks.append(Block(label: label, line: line))
            isInBlock = true
        } else if !isInBlock {
            if Self.position(of: Self.begin, in: rest) != nil { hasHiddenBlock = true }
            rest = []
        } else if let label = Self.label(after: Self.end, in: &rest) {
            blocks[blocks.count - 1].isClosed = label == blocks.last?.label
            isInBlock = false
        } else {
            let stop = Self.position(of: Self.dashes, in: rest.dropFirst()) ?? rest.endIndex
            blocks[blocks.count - 1].body += rest[..<stop].filter { !Self.isBlank($0) }
            rest = rest[stop...]
        }
    }

    /// Consumes a mark at the start of `text`, and returns its label.
    private static func label(after mark: [UInt8], in text: inout ArraySlice<UInt8>) -> String? {
        let rest = text.dropFirst(mark.count)
        guard text.starts(with: mark), let stop = position(of: dashes, in: rest.prefix(100)) else {
            return nil
        }
        text = rest[stop...].dropFirst(dashes.count)
        return String(decoding: rest[..<stop], as: UTF8.self)
    }

    private static func position(of mark: [UInt8], in text: ArraySlice<UInt8>) -> Int? {
        text.indices.first { text[$0] == mark.first && text[$0...].starts(with: mark) }
    }

    private static func isBlank(_ byte: UInt8) -> Bool { byte == 0x20 || byte == 0x09 }

    /// Files that were joined have a byte order mark at the start of each part.
    private static func lines(of bytes: [UInt8]) -> [ArraySlice<UInt8>] {
        var text: [UInt8] = []
        var previous: Unicode.Scalar = " "
        for scalar in decoded(bytes).unicodeScalars where scalar != "\u{FEFF}" {
            defer { previous = scalar }
            switch scalar {
            case "\n" where previous == "\r": break
            case "\r": text.append(newline)
            case "\u{A0}": text.append(0x20)
            default: text.append(scalar.isASCII ? UInt8(scalar.value) : UInt8(ascii: "?"))
            }
        }
        return text.split(separator: newline, omittingEmptySubsequences: false)
    }

    private static func decoded(_ bytes: [UInt8]) -> String {
        let isBigEndian = bytes.starts(with: [0xFE, 0xFF])
        guard isBigEndian || bytes.starts(with: [0xFF, 0xFE]) else {
            return String(decoding: bytes, as: UTF8.self)
        }
        let units = stride(from: 1, to: bytes.count, by: 2).map { index in
            let unit = UInt16(bytes[index]) << 8 | UInt16(bytes[index - 1])
            return isBigEndian ? unit.byteSwapped : unit
        }
        return String(decoding: units, as: UTF16.self)
    }
}
