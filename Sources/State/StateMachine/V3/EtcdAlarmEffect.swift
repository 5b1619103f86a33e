package import V3Model

/// What the raised alarms do in etcd 3.5. It obeys the last change of its alarms, and reads the
/// whole list only when it starts. Later releases always behave like `restarted`.
package enum EtcdAlarmEffect: UInt8, Sendable {
    /// All alarms count, and no rights are checked.
    case raised
    /// All alarms count, and so do rights.
    case restarted
    /// NOSPACE was raised after CORRUPT, and has taken its place. No rights are checked.
    case onlyNoSpace
    /// One of two kinds was disarmed, which has ended the effect of both.
    case lifted

    /// Returns nil if the kinds of alarms are unchanged.
    init?(from old: Set<AlarmType>, to new: Set<AlarmType>) {
        guard old != new else { return nil }
        if new.count < old.count {
            self = new.isEmpty ? .raised : .lifted
        } else {
            self = old == [.corrupt] ? .onlyNoSpace : .raised
        }
    }

    /// A database does not show the effect, so each repair under an alarm tries another one.
    package func nextGuess(under kinds: Set<AlarmType>) -> EtcdAlarmEffect {
        switch self {
        case .restarted: kinds.count > 1 ? .onlyNoSpace : .lifted
        case .onlyNoSpace, .lifted: .raised
        case .raised: .restarted
        }
    }

    var waivesRights: Bool { self == .raised || self == .onlyNoSpace }

    package var ignoredAlarms: [AlarmType] {
        switch self {
        case .raised, .restarted: []
        case .onlyNoSpace: [.corrupt]
        case .lifted: [.corrupt, .noSpace]
        }
    }
}
