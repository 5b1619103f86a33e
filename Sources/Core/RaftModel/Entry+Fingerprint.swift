extension Entry {
    /// Tells the entries of two leaders of one term apart. It is 0 for an entry without data.
    ///
    /// It is FNV-1a over the index, the term, and the first and last 64 bytes, which have the
    /// request's unique id. Members compare and store it, so it must never change.
    package var fingerprint: UInt64 {
        guard !data.isEmpty else { return 0 }
        let words = [index, term] + (data.prefix(64) + data.suffix(64)).map(UInt64.init)
        return words.reduce(0xcbf2_9ce4_8422_2325) { ($0 ^ $1) &* 0x100_0000_01b3 }
    }
}
