internal import LogOutput
internal import NIOCore
internal import RouteServer
internal import TextFormats

extension ClientServer {
    /// `PUT /config/local/log {"Level":"DEBUG"}` sets every package's level until the next start.
    /// Source: `reference/client-api.md` §10.
    func setLogLevel(_ request: ClientRequest) -> Answer {
        let bytes = request.body.map { Array($0.readableBytesView) } ?? []
        let name: String
        do throws(JSONError) {
            let json = try JSONValue(parsingFirstOf: bytes)
            switch json {
            case .object, .null: name = try json.string("Level").cut(toBytes: 256)
            default: throw JSONError(.wrongType(expected: "an object", field: "body"), at: 0)
            }
        } catch {
            return message("Invalid json body", Answer(.badRequest, .json))
        }
        guard let level = LogLevels.level(named: name) else {
            return message(text: "Invalid log level \(name)", Answer(.badRequest, .json))
        }
        configuration.logLevels.setAll(level)
        return Answer(.noContent, nil)
    }
}
