internal import Platform

/// Decides when to ping a silent client, and when to give it up. Times are monotonic nanoseconds.
struct Keepalive {
    enum Action { case wait, ping, close }

    private let interval: Int64
    private let timeout: Int64
    private var heardAt: Int64
    private var pingedAt: Int64?

    init(_ settings: GRPCSettings, now: Int64) {
        interval = settings.keepaliveInterval.inNanoseconds
        timeout = settings.keepaliveTimeout.inNanoseconds
        heardAt = now
    }

    mutating func heard(at now: Int64) { (heardAt, pingedAt) = (now, nil) }

    mutating func check(now: Int64) -> Action {
        guard interval > 0, timeout > 0 else { return .wait }
        if let pingedAt { return now - pingedAt >= timeout ? .close : .wait }
        guard now - heardAt >= interval else { return .wait }
        pingedAt = now
        return .ping
    }
}
