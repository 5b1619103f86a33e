import KVClient

extension KVClient.Credentials {
    /// Reads `USER:PASSWORD`, or `USER` alone, whose password `ask` returns.
    init(parsing text: String, ask: () -> String) {
        // Bytes, because a combining mark after the colon would form one `Character` with it.
        let parts = text.utf8
            .split(separator: UInt8(ascii: ":"), maxSplits: 1, omittingEmptySubsequences: false)
            .map { String(decoding: $0, as: UTF8.self) }
        self.init(user: parts[0], password: parts.count > 1 ? parts[1] : ask())
    }
}
