package import V2Store

/// Why bytes cannot be decoded into a state.
package struct StateError: Error, Equatable, Sendable, CustomStringConvertible {
    package enum Code: Equatable, Sendable {
        case notAState
        case unknownPart(UInt8)
        case badNumber
        case outOfOrder
        case cutShort
        case trailingBytes
        /// The counts at the end differ from the decoded parts.
        case counts
        case store(StoreImageError)
        case v3(String)
        /// The bytes may be right.
        case memoryShortage
    }

    package let code: Code
    /// The offset in the uncompressed stream. A v3 record that a job has read may lie later in the
    /// same piece.
    package let offsetBytes: UInt64

    package var description: String {
        "\(finding). Restore this member from another snapshot, a backup, or from its peers with "
            + "--rejoin"
    }

    /// The description without advice.
    package var finding: String { "the state is wrong at byte \(offsetBytes): \(problem)" }

    private var problem: String {
        switch code {
        case .notAState: "it has no state header"
        case .unknownPart(let part): "part \(part) is unknown; a later kvd may have written it"
        case .badNumber: "an invalid number or size"
        case .outOfOrder: "a part in the wrong place"
        case .cutShort: "it ends too early"
        case .trailingBytes: "something follows its end"
        case .counts: "its node or event count is wrong"
        case .store(let error): error.finding
        case .v3(let problem): "in its v3 part, \(problem)"
        case .memoryShortage: "it exceeds the memory limit"
        }
    }
}
