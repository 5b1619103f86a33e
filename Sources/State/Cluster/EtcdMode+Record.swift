extension EtcdMode {
    /// The rules for callers. A record only moves down this list.
    package enum Rules: Int, CaseIterable, Comparable, Sendable {
        /// No port has depended on them yet.
        case undecided
        case etcd2
        /// Flags of this member or of its cluster have chosen them, or a restore of v3 data.
        case etcd3
        /// The cluster's data are those of an etcd 3.
        case formerEtcd3

        package static func < (a: Rules, b: Rules) -> Bool { a.rawValue < b.rawValue }

        fileprivate var word: Substring {
            switch self {
            case .undecided: "undecided"
            case .etcd2: "etcd2"
            case .etcd3: "etcd3"
            case .formerEtcd3: "former-etcd3"
            }
        }
    }

    /// The part of the mode that a data dir remembers and that members tell each other, as a line:
    ///
    ///     api=v2|v3 rules=undecided|etcd2|etcd3|former-etcd3
    ///
    /// A reader skips further words.
    package struct Record: Equatable, Sendable, CustomStringConvertible {
        /// The cluster began with v3, or has used it.
        package var hasV3: Bool
        package var rules: Rules

        package init(hasV3: Bool = false, rules: Rules = .undecided) {
            (self.hasV3, self.rules) = (hasV3, rules)
        }

        /// Returns nil if the text is no record.
        package init?(_ text: String) {
            let words = text.split(whereSeparator: \.isWhitespace)
            guard words.count >= 2, words[0] == "api=v2" || words[0] == "api=v3",
                let rules = Rules.allCases.first(where: { words[1] == "rules=" + $0.word })
            else { return nil }
            self.init(hasV3: words[0] == "api=v3", rules: rules)
        }

        package var description: String { "api=\(hasV3 ? "v3" : "v2") rules=\(rules.word)" }

        package func merging(_ other: Record) -> Record {
            Record(hasV3: hasV3 || other.hasV3, rules: max(rules, other.rules))
        }

        /// What a member that joins takes over. It has no callers yet that rely on etcd 2's rules.
        package var forNewMember: Record {
            Record(hasV3: hasV3, rules: rules == .etcd2 ? .undecided : rules)
        }
    }

    /// A record as a member tells it. The word `guessed` follows one that no reader may save.
    package enum Report: Equatable, Sendable, CustomStringConvertible {
        case known(Record)
        case guess(Record)

        package init?(_ text: String) {
            guard let record = Record(text) else { return nil }
            self = text.split(separator: " ").contains("guessed") ? .guess(record) : .known(record)
        }

        package var description: String {
            switch self {
            case .known(let record): "\(record)"
            case .guess(let record): "\(record) guessed"
            }
        }

        /// nil for a guess.
        package var record: Record? { if case .known(let record) = self { record } else { nil } }
    }
}
