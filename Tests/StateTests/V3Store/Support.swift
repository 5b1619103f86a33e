import V3Model

@testable import V3Store

func bytes(_ text: String) -> [UInt8] { Array(text.utf8) }

func put(_ key: String, _ value: String = "", lease: Int64 = 0) -> PutRequest {
    PutRequest(key: bytes(key), value: bytes(value), lease: lease)
}

func deletion(_ key: String, to end: String = "") -> DeleteRangeRequest {
    DeleteRangeRequest(key: bytes(key), rangeEnd: bytes(end))
}

func outcome<T>(_ body: () throws -> T) -> Result<T, V3Error> {
    Result(catching: body).mapError { $0 as? V3Error ?? V3Error(code: 2, message: "\($0)") }
}

extension RevisionStore {
    func run(_ commands: V3Command...) throws {
        for command in commands { _ = try apply(command) }
    }

    func compact(at revision: Int64) throws { try run(.compaction(.init(revision: revision))) }

    func tidyAll() {
        var budget = Int.max
        tidy(budget: &budget)
    }
}

extension RevisionView {
    /// The view as a member has it after a snapshot.
    func rebuilt() throws -> RevisionView {
        var builder = RevisionBuilder(compactRevision: compactRevision)
        for record in records() { try builder.add(record) }
        for lease in leases { builder.add(lease) }
        for alarm in alarms { builder.add(alarm) }
        return try builder.finish(revision: revision)
    }
}
