/// An `authenticate` entry of the log.
package struct Login: Equatable, Sendable {
    package let index: UInt64
    package let username: String
    /// The entry's `simple_token`, by which a member recognizes the client's token.
    package let proof: String
}

/// The latest logins, in the order of the log. They are in no snapshot and no hash, so a member may
/// lack some. The client of such a login is asked to log in again.
///
/// The logins are in chunks, so a new one copies little of a version that readers hold.
struct Logins: Sendable {
    static let chunkCountMax = 256
    static let chunksCountMax = 256

    private var chunks: [[Login]] = []
    /// The index of the first login, also after its chunk is dropped. Earlier ones are from before
    /// a snapshot, or from before auth was last switched on.
    private(set) var firstIndex = UInt64.max

    mutating func append(_ login: Login) {
        firstIndex = min(firstIndex, login.index)
        if let last = chunks.indices.last, chunks[last].count < Self.chunkCountMax {
            chunks[last].append(login)
            return
        }
        if chunks.count == Self.chunksCountMax { chunks.removeFirst() }
        chunks.append([login])
    }

    subscript(index: UInt64) -> Login? {
        chunks.last { $0[0].index <= index }?.first { $0.index == index }
    }

    /// Searches the newest logins first.
    func last(withProof proof: String) -> Login? {
        chunks.joined().reversed().first { $0.proof == proof }
    }
}
