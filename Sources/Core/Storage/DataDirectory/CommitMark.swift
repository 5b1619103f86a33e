import Platform
public import RaftModel
public import StorageIO

/// The applied index of a member, in `member/mark`, as a file that is mapped into memory.
///
/// A write is a few stores and no system call. So it survives `kill -9`, but not always a power
/// failure. `Recalled` distinguishes the two cases by the boot id. kvd itself writes no boot id,
/// and reads the index as a lower bound.
///
/// The file is in `TwoSlotFormat`, with slots of 512 bytes and the odd numbers in the first. The
/// fields are:
///
/// - the applied index, and the member's id
/// - the boot id, in two words
/// - the cluster's time at the last applied SYNC, in Unix nanoseconds
/// - the machine's time since boot at that moment, in nanoseconds
public struct CommitMark: ~Copyable, Sendable {
    public struct Values: Equatable, Sendable {
        /// The applied index.
        public var commit: UInt64
        /// The cluster's time at the last applied SYNC, in Unix nanoseconds; 0 if there was none.
        public var syncTimeNanoseconds: Int64
        /// `MachineClock.sinceBoot` at that moment.
        public var syncedAt: Duration

        public init(commit: UInt64 = 0, syncTimeNanoseconds: Int64 = 0, syncedAt: Duration = .zero)
        {
            self.commit = commit
            self.syncTimeNanoseconds = syncTimeNanoseconds
            self.syncedAt = syncedAt
        }
    }

    /// The values read from the file at a restart.
    public enum Recalled: Equatable, Sendable {
        /// The last stored values. The machine has not stopped since.
        case exact(Values)
        /// Values from before the machine's last start, possibly not the last ones. `syncedAt` is
        /// meaningless.
        case older(Values)
        /// The file is new, damaged or another member's.
        case unknown

        /// A lower bound for the applied index.
        public var applied: UInt64 {
            switch self {
            case .exact(let values), .older(let values): values.commit
            case .unknown: 0
            }
        }
    }

    private static let format = TwoSlotFormat(
        magic: 0x6b64_6863_7472_616d, fieldCount: 6, slotBytes: 512, beginsWithOdd: true)
    private static let fileBytes = 4096

    /// The values that this member's last run stored.
    public let recalled: Recalled
    private let region: MappedRegion
    private let memberID: MemberID
    private let bootID: BootID
    private var number: UInt64

    /// Opens or creates the mark of `memberID` at `path` (`DataDirectory.markPath`).
    public static func open(
        _ path: String, storage: some FileStorage, memberID: MemberID
    ) throws(StorageError) -> CommitMark {
        let file = try storage.open(path, for: .creatingIfMissing)
        if try file.sizeBytes() < fileBytes {
            try file.truncate(sizeBytes: fileBytes)
            try file.sync()
        }
        let bootID = try storage.bootID()
        let region = try file.map(sizeBytes: fileBytes)
        let last = format.decode(UnsafeRawBufferPointer(region.bytes))
        var recalled = Recalled.unknown
        if let fields = last?.fields, fields[1] == memberID.rawValue {
            let isSameBoot = BootID(high: fields[2], low: fields[3]) == bootID
            recalled = isSameBoot ? .exact(Values(fields)) : .older(Values(fields))
        }
        return CommitMark(
            recalled: recalled, region: region, memberID: memberID, bootID: bootID,
            number: last?.number ?? 0)
    }

    /// Reads the mark of any member. Returns nil if there is no file.
    package static func look(
        at path: String, storage: some FileStorage
    ) throws(StorageError) -> CommitMarkContents? {
        guard try storage.kind(of: path) != nil else { return nil }
        let bytes = try storage.open(path, for: .reading).readAll()
        let fields = bytes.withUnsafeBytes { format.decode($0)?.fields }
        return CommitMarkContents(
            member: fields.map { MemberID($0[1]) }, values: fields.map { Values($0) } ?? Values(),
            isBlank: bytes.allSatisfy { $0 == 0 })
    }

    /// Returns the contents of a file with a lower bound for the applied index.
    package static func file(applied index: UInt64, by member: MemberID) -> [UInt8] {
        let fields = [index, member.rawValue, 0, 0, 0, 0]
        return format.encode(TwoSlotFormat.Record(number: 1, fields: fields))
            + [UInt8](repeating: 0, count: format.slotBytes)
    }

    /// Stores the values without a system call. Not thread-safe.
    public mutating func store(_ values: Values) {
        number &+= 1
        let slot = Self.format.encode(
            TwoSlotFormat.Record(
                number: number,
                fields: [
                    values.commit, memberID.rawValue, bootID.high, bootID.low,
                    UInt64(bitPattern: values.syncTimeNanoseconds),
                    UInt64(bitPattern: values.syncedAt.inNanoseconds),
                ]))
        let start = Self.format.offset(of: number)
        UnsafeMutableRawBufferPointer(rebasing: region.bytes[start..<(start + slot.count)])
            .copyBytes(from: slot)
    }
}

extension CommitMark.Values {
    fileprivate init(_ fields: [UInt64]) {
        self.init(
            commit: fields[0], syncTimeNanoseconds: Int64(bitPattern: fields[4]),
            syncedAt: .nanoseconds(Int64(bitPattern: fields[5])))
    }
}

/// The contents of a `CommitMark`.
package struct CommitMarkContents: Equatable, Sendable {
    /// The owner; nil if the file is empty or unreadable.
    package let member: MemberID?
    package let values: CommitMark.Values
    /// Whether the file has no record yet.
    package let isBlank: Bool
}
