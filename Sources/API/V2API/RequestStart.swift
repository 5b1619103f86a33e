internal import Monitoring
internal import Platform
internal import RouteServer

/// The kind of a request and the time when it began.
struct RequestStart {
    var kind = RequestKind.other
    /// `noValueOnSuccess`
    var omitsNode = false
    /// Monotonic nanoseconds; 0 if the time is not measured.
    var at: Int64 = 0
}

extension RequestStart {
    init(_ note: RequestNote) {
        self.init(
            kind: RequestKind(rawValue: note.kind) ?? .other, omitsNode: note.flag, at: note.at)
    }
}

extension RequestNote {
    init(_ start: RequestStart) {
        self.init(at: start.at, kind: start.kind.rawValue, flag: start.omitsNode)
    }
}

extension RequestMeter {
    func countAnswered(_ start: RequestStart, _ status: Status) {
        let nanoseconds = start.at == 0 ? nil : MachineClock.monotonicNanoseconds - start.at
        countAnswered(start.kind, status: status.rawValue, nanoseconds: nanoseconds)
    }
}

extension RequestKind {
    init(_ keys: KeysRequest) {
        switch keys.operation {
        case .watch: self = .watch
        case .quorumRead: self = .quorumGet
        case .read: self = keys.method == .head ? .head : .get
        case .write:
            switch keys.method {
            case .put: self = .put
            case .post: self = .post
            default: self = .delete
            }
        }
    }

    init(_ endpoint: Endpoint) {
        switch endpoint {
        case .keys: self = .other  // Refused before its parameters were read.
        case .members: self = .members
        case .machines: self = .machines
        case .auth, .invalidAuthPath: self = .auth
        case .version: self = .version
        case .monitoring(.statsSelf), .monitoring(.statsStore), .monitoring(.statsLeader):
            self = .stats
        case .probe, .monitoring(.probe): self = .health
        case .monitoring(.status), .monitoring(.memberStatuses), .times, .monitoring(.times),
            .monitoring(.traffic):
            self = .status
        case .monitoring(.backup): self = .backup
        case .monitoring(.metrics): self = .metrics
        case .monitoring(.debugVariables): self = .debug
        case .logLevel: self = .log
        case .webPage: self = .page
        }
    }
}
