public import RaftModel
public import StorageIO

/// The last term and vote of this member, in `member/vote`.
///
/// The log has them, too. But a member that lost its log must still know them, or it could vote
/// twice in one term.
///
/// The file is in `TwoSlotFormat`, with slots of a page and the even numbers in the first. The
/// fields are the term, the vote and the member's id. Each write is synced.
public struct VoteRecord<IO: FileStorage>: Sendable {
    private static var format: TwoSlotFormat {
        // "kvd vote" as bytes.
        TwoSlotFormat(
            magic: 0x65_746f_7620_6476_6b, fieldCount: 3, slotBytes: 4096, beginsWithOdd: false)
    }

    /// The last durable term and vote. Nil if there are none, or if `isDamaged`.
    public private(set) var recalled: (term: UInt64, vote: MemberID)?
    /// Whether the file is unreadable or another member's. The member may then have cast any vote.
    public let isDamaged: Bool
    private let file: IO.File
    private let memberID: MemberID
    private var number: UInt64

    /// Opens or creates the record of `member` at `path` (`DataDirectory.votePath`).
    public static func open(
        _ path: String, storage: IO, member: MemberID
    ) throws(StorageError) -> VoteRecord {
        let file = try storage.open(path, for: .creatingIfMissing)
        let bytes = try file.readAll()
        let last = bytes.withUnsafeBytes { format.decode($0) }
        let contents = VoteRecordContents(last, bytes)
        let missing = 2 * format.slotBytes - bytes.count
        if missing > 0 {
            // Allocates both slots, so that later writes need no new blocks.
            if bytes.isEmpty { file.disableCopyOnWrite() }
            try file.write([UInt8](repeating: 0, count: missing), at: bytes.count)
            try file.sync()
            try storage.syncDirectory(parentPath(of: path))
        }
        let isOurs = contents.member == member
        return VoteRecord(
            recalled: isOurs ? (contents.term, contents.vote) : nil,
            isDamaged: !isOurs && !contents.isBlank, file: file, memberID: member,
            number: last?.number ?? 0)
    }

    /// Reads the record of any member. Returns nil if there is no file.
    package static func look(
        at path: String, storage: IO
    ) throws(StorageError) -> VoteRecordContents? {
        guard try storage.kind(of: path) != nil else { return nil }
        let bytes = try storage.open(path, for: .reading).readAll()
        return VoteRecordContents(bytes.withUnsafeBytes { format.decode($0) }, bytes)
    }

    /// Makes a term and a vote durable. A call whose write has failed can be repeated. After a
    /// failed sync the record must not be used again.
    public mutating func store(term: UInt64, vote: MemberID) throws(StorageError) {
        // A repeated write must go to the same slot, because the other one has the last vote.
        let number = number &+ 1
        let record = TwoSlotFormat.Record(
            number: number, fields: [term, vote.rawValue, memberID.rawValue])
        try file.write(Self.format.encode(record), at: Self.format.offset(of: number))
        try file.sync()
        (self.number, recalled) = (number, (term, vote))
    }
}

/// The contents of a `VoteRecord`.
package struct VoteRecordContents: Equatable, Sendable {
    /// The owner; nil if the file is empty or unreadable.
    package let member: MemberID?
    package let term: UInt64
    package let vote: MemberID
    /// Whether the file has no record yet.
    package let isBlank: Bool

    fileprivate init(_ record: TwoSlotFormat.Record?, _ bytes: [UInt8]) {
        member = record.map { MemberID($0.fields[2]) }
        term = record?.fields[0] ?? 0
        vote = record.map { MemberID($0.fields[1]) } ?? .none
        isBlank = bytes.allSatisfy { $0 == 0 }
    }
}
