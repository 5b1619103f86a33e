package import StorageIO

/// Shows that an earlier copy of a data dir was copied over it.
///
///     member/run      holds a number, which each start and each clean stop raise
///     member/run.N    an empty file, named after that number
///
/// A copy overwrites `run` and adds its own `run.N`, but leaves the `run.N` that it finds. A later
/// copy over an earlier one, as by a second rsync, leaves the highest number in `run`.
package struct RunNote<IO: FileStorage> {
    private static var prefix: String { "run." }

    private let memberPath: String
    private let storage: IO

    package init(_ dataDirectory: String, storage: IO) {
        (memberPath, self.storage) = ("\(dataDirectory)/member", storage)
    }

    private var path: String { "\(memberPath)/run" }

    private var number: UInt32? {
        (try? storage.open(path, for: .reading).read(count: 10, at: 0))
            .flatMap { UInt32(String(decoding: $0, as: UTF8.self)) }
    }

    private var namedNumbers: [UInt32] {
        ((try? storage.list(memberPath)) ?? []).filter { $0.hasPrefix(Self.prefix) }
            .compactMap { UInt32($0.dropFirst(Self.prefix.count)) }
    }

    var exists: Bool { number != nil }

    package var showsEarlierCopy: Bool {
        guard let number else { return false }
        let named = namedNumbers
        return named.contains(number) && named.contains { $0 > number }
    }

    /// Raises the number. It is durable before its name, so a crash never looks like a copy.
    ///
    /// A failure is ignored, because a member must start on a full disk. A copy is then not
    /// recognized, and a start refuses it if its files contradict each other.
    package func advance() {
        let old = namedNumbers
        let next = max(number ?? 0, old.max() ?? 0) &+ 1
        let digits = String(repeating: "0", count: 10 - String(next).count) + String(next)
        try? { () throws(StorageError) in
            let file = try storage.open(path, for: .creatingIfMissing)
            try file.write(Array(digits.utf8), at: 0)
            try file.sync()
            try remove(old)
            _ = try storage.open("\(path).\(next)", for: .creatingIfMissing)
            try storage.syncDirectory(memberPath)
        }()
    }

    /// Keeps the sign of a copy that was laid over the running member.
    package func noteStop() {
        if !showsEarlierCopy { advance() }
    }

    func remove() throws(StorageError) {
        try remove(namedNumbers)
        if try storage.kind(of: path) != nil { try storage.remove(path) }
    }

    private func remove(_ numbers: [UInt32]) throws(StorageError) {
        for number in numbers { try storage.remove("\(path).\(number)") }
    }
}
