import Models
import ProcessSupport

/// The checks of a recovered cluster and of its clients' histories.
package enum ClusterCheck {
    /// Reads each key once more, on the members in turn, as the last operation of its history. A
    /// lost write makes the history invalid.
    static func check(_ book: HistoryBook, _ cluster: ChaosCluster, api: KeyAPI = .v2) throws {
        for (place, kept) in book.all.enumerated() {
            var kept = kept
            let member = cluster.members[place % cluster.members.count]
            let call = kept.history.call(.read, client: -1, at: ClientLoad.now)
            try cluster.wait("a last read of \(kept.path)") {
                guard let connection = api.connect(port: member.clientPort, timeout: .seconds(5)),
                    case .output(let output)? = try? connection(.read, kept.path)
                else { return false }
                kept.history.answer(call, output, at: ClientLoad.now)
                return true
            }
            try check(kept)
        }
    }

    package static func check(_ kept: HistoryBook.Kept) throws {
        guard let failure = kept.history.check() else { return }
        let lines = kept.history.operations.sorted { $0.calledAt < $1.calledAt }.map(\.line)
        throw ChaosError(
            """
            \(kept.path) is not linearizable: \(failure)
            its history:
            \(lines.joined(separator: "\n"))
            """)
    }
}
