internal import RouteServer
package import V2Store

/// Runs the client port's processing of a key request without a server, for micro-benchmarks.
package struct RequestWork: ~Copyable {
    private var path = ByteWriter()
    private var parameters = ByteWriter()
    private var body = ByteWriter()

    package init() {}

    /// Finds the route of a PUT and reads its parameters. Returns false if it is refused.
    package mutating func parse(
        target line: UnsafeRawBufferPointer, form: UnsafeRawBufferPointer
    ) -> Bool {
        guard case .endpoint(_, let target) = RouteTable.resolve(line, .put, scratch: &path) else {
            return false
        }
        let request = try? KeysRequest.parse(
            .put, query: target.query, form: FormBody(bytes: form), scratch: &parameters)
        return request != nil
    }

    /// Writes the JSON body of an answer. Returns its size.
    package mutating func write(_ event: Event) -> Int {
        body.removeAll()
        body.append(event: event, wallOffset: 0)
        return body.count
    }
}
