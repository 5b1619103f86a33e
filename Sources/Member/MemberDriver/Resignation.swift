import RaftModel
import Storage
import StorageIO

/// `member/resigned`: the commit index of a leader that has stepped down for lack of a quorum.
///
/// If the entry at that index is of its own term, the rest of its log can be committed only in a
/// later one. So after a restart in the same term the member knows that it has acknowledged none of
/// those entries, and can answer plain reads. A missing or torn file only makes the reads wait for
/// a leader.
///
/// The file is one line of three decimal numbers: the member, the term and the index.
struct Resignation: Sendable {
    let member: MemberID
    let term: UInt64
    let commitIndex: UInt64

    private static func path(in directory: DataDirectory<some FileStorage>) -> String {
        "\(directory.memberPath)/resigned"
    }

    static func read(from directory: DataDirectory<some FileStorage>) -> Resignation? {
        guard let bytes = try? directory.storage.open(path(in: directory), for: .reading).readAll(),
            bytes.last == UInt8(ascii: "\n")
        else { return nil }
        let numbers = String(decoding: bytes.dropLast(), as: UTF8.self).split(separator: " ")
            .compactMap { UInt64($0) }
        guard numbers.count == 3 else { return nil }
        return Resignation(member: MemberID(numbers[0]), term: numbers[1], commitIndex: numbers[2])
    }

    func write(to directory: DataDirectory<some FileStorage>) throws(StorageError) {
        let file = try directory.storage.open(Self.path(in: directory), for: .replacing)
        try file.write(Array("\(member.rawValue) \(term) \(commitIndex)\n".utf8), at: 0)
    }
}
