/// Why a call got no status.
package enum GRPCClientError: Error, Equatable {
    case system(call: String, errno: Int32)
    case timedOut
    /// The connection has closed.
    case closed
    /// The stream was reset with this error code of HTTP/2. 7 means that the call never started.
    case reset(UInt32)
    case malformed(String)
}
