/// Identifies the client request that an answer belongs to.
///
/// The client port creates it and finds the connection by it. The engine only passes it back. As a
/// value, it keeps no connection alive.
package struct Ticket: Hashable, Sendable {
    package var connection: UInt32
    package var request: UInt32

    package init(connection: UInt32, request: UInt32) {
        self.connection = connection
        self.request = request
    }
}
