/// The reason why a client may not want its write any more.
package enum Departure: Sendable {
    /// The call was cancelled, its deadline has passed, or its connection has closed.
    case gone
    /// The client has closed its sending side. It may still read the answer, but a client that has
    /// given up looks the same. So its write is proposed in the next pump or never.
    case inputEnded
}
