internal import GRPCServer

extension Method {
    /// Returns the method with a check in front of it.
    ///
    /// - Parameters:
    ///   - passes: returns whether a call may start at once. It gets the request of a unary call.
    ///   - hold: takes every other call, and either finishes it or calls its second argument.
    @inline(__always)
    func guarded(
        passes: @escaping (any Call, UnsafeRawBufferPointer?) -> Bool,
        hold: @escaping (any Call, @escaping () -> Void) -> Void
    ) -> Method {
        switch self {
        case .unary(let serve):
            .unary { call, bytes in
                guard !passes(call, bytes) else { return serve(call, bytes) }
                let request = Array(bytes)
                hold(call) { request.withUnsafeBytes { serve(call, $0) } }
            }
        case .streaming(let open):
            .streaming { call in
                guard !passes(call, nil) else { return open(call) }
                let stream = HeldStream(call)
                hold(call) { stream.start(open) }
                return stream
            }
        }
    }
}
