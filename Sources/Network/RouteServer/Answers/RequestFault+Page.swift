internal import HTTPServer

extension RequestFault {
    /// The answer to a malformed request. The connection closes after it.
    var page: (answer: Answer, text: StaticString) {
        switch self {
        case .malformed, .unknownMethod: (.badRequest, "400 Bad Request")
        case .missingHost: (.badRequest, "400 Bad Request: missing required Host header")
        case .tooManyHosts: (.badRequest, "400 Bad Request: too many Host headers")
        case .headersTooLarge:
            (Answer(.headersTooLarge, .plainText), "431 Request Header Fields Too Large")
        case .unknownExpectation: (Answer(.expectationFailed, nil), "")
        case .tooSlow: (Answer(.requestTimeout, .plainText), "408 Request Timeout")
        }
    }
}

extension Answer {
    /// The head of the answer to a malformed request.
    package static var badRequest: Answer {
        var answer = Answer(.badRequest, .plainText)
        answer.closes = true
        return answer
    }
}
