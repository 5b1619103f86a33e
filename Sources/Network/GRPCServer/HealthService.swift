internal import ProtoWire

/// `grpc.health.v1.Health`, which load balancers and Kubernetes' gRPC probes call. As in etcd, it
/// says whether the process serves, and not whether the cluster has a leader.
///
///     request    1: the name of a service; only the empty name is known
///     response   1: the status
enum HealthService {
    private enum Status: UInt8 { case serving = 1, notServing, unknownService }

    static var methods: [String: Method] {
        [
            "/grpc.health.v1.Health/Check": .unary(check),
            "/grpc.health.v1.Health/Watch": .streaming { Watcher($0) },
        ]
    }

    private static func check(_ call: any Call, _ request: UnsafeRawBufferPointer) {
        guard let status = status(for: request, of: call) else { return }
        guard status == .serving else {
            return call.finish(CallStatus(code: 5, message: "unknown service"))
        }
        send(status, to: call)
        call.finish(.ok)
    }

    /// Returns nil after it has ended the call because the request is malformed.
    private static func status(for request: UnsafeRawBufferPointer, of call: any Call) -> Status? {
        var reader = WireReader(request)
        var status = Status.serving
        do throws(WireError) {
            while let field = try reader.nextField() {
                if field.number == 1 {
                    status = try reader.bytes(of: field).isEmpty ? .serving : .unknownService
                } else {
                    try reader.skip(field)
                }
            }
            return status
        } catch {
            call.finish(.malformed("error unmarshalling request: \(error)"))
            return nil
        }
    }

    private static func send(_ status: Status, to call: any Call) {
        call.send(size: 2) { ($0[0], $0[1]) = (1 << 3, status.rawValue) }
    }

    private final class Watcher: CallHandler {
        private let call: any Call
        private var status: Status?

        init(_ call: any Call) { self.call = call }

        func receive(_ message: UnsafeRawBufferPointer) {
            guard status == nil else { return }
            status = HealthService.status(for: message, of: call)
            if let status { send(status, to: call) }
        }

        func requestsEnded() {
            if status == nil { call.finish(.malformed("the request ended without a message")) }
        }

        func stop() {
            if status == .serving { send(.notServing, to: call) }
            call.finish(.stopped)
        }

        // It sends two small messages at most, and holds nothing.
        func becameWritable() {}
        func ended() {}
    }
}
