internal import V3Model

/// The alarms that are raised, ordered by their type and member.
struct AlarmTable {
    /// A client can raise alarms for any member ID.
    static let countMax = 1024

    private(set) var all: [AlarmMember] = []

    var hash: UInt64 {
        ContentSum.hash(of: all.lazy.flatMap { [UInt64($0.alarm.rawValue), $0.memberID] })
    }

    func contains(_ type: AlarmType) -> Bool { all.contains { $0.alarm == type } }

    /// Returns the alarms of etcd's answer.
    mutating func apply(_ request: AlarmRequest) throws(V3Error) -> [AlarmMember] {
        let alarm = AlarmMember(memberID: request.memberID, alarm: request.alarm)
        switch request.action {
        case .get:
            return all.filter { request.alarm == .none || $0.alarm == request.alarm }
        case .activate:
            guard all.count < Self.countMax || all.contains(alarm) else {
                throw .exhausted("too many alarms: disarm some of them")
            }
            return raise(alarm) ? [alarm] : []
        case .deactivate:
            return all.firstIndex(of: alarm).map { [all.remove(at: $0)] } ?? []
        case .unknown:
            return []
        }
    }

    /// Returns false if the alarm has no known type.
    @discardableResult
    mutating func raise(_ alarm: AlarmMember) -> Bool {
        guard alarm.alarm == .noSpace || alarm.alarm == .corrupt else { return false }
        let order = (alarm.alarm.rawValue, alarm.memberID)
        let index = all.firstIndex { ($0.alarm.rawValue, $0.memberID) >= order } ?? all.count
        if index == all.count || all[index] != alarm { all.insert(alarm, at: index) }
        return true
    }
}
