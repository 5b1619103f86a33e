@_exported import BlockingHTTP
@_exported import ProcessSupport

package typealias RawClient = HTTPConnection

extension HTTPConnection {
    package typealias Response = HTTPResponse
    package typealias Failure = HTTPConnectionError
}
