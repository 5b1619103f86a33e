import Foundation
import ProcessSupport
import TestSupport
import Testing
import V2API
import WebPage

/// The page `/ui/`, as the server sends it. `BrowserTests` run it.
@Suite struct OwnPageTests {
    private func withNode(
        _ mode: WebPage.Mode = .read, _ body: (SingleNode) throws -> Void
    ) throws {
        var configuration = ClientServerConfiguration()
        configuration.webPage = mode
        try SingleNode.with(configuration, body)
    }

    private func answer(
        _ node: SingleNode, _ target: String, _ method: String = "GET", headers: String = ""
    ) throws -> HTTPResponse {
        let client = try HTTPConnection(port: node.port)
        try client.send("\(method) \(target) HTTP/1.1\r\nHost: h\r\n\(headers)\r\n")
        return try client.response()
    }

    @Test func filesAndTheirHeaders() throws {
        try withNode { node in
            for file in WebPage.files {
                let answer = try answer(node, "/ui/\(file.name)")
                #expect(answer.status == 200 && answer.body == file.bytes && !answer.body.isEmpty)
                #expect(answer["Content-Type"] == "\(file.contentType)")
                #expect(answer["Cache-Control"] == "no-cache")
                #expect(answer["X-Content-Type-Options"] == "nosniff")
                #expect(answer["Referrer-Policy"] == "same-origin")
                let policy = try #require(answer["Content-Security-Policy"])
                #expect(policy.hasPrefix("default-src 'none'; script-src 'self';"))
                #expect(policy.contains("frame-ancestors 'none'") && !policy.contains("unsafe"))
            }
            let short = try answer(node, "/ui")
            #expect(short.status == 301 && short["Location"] == "ui/")
            #expect(try answer(node, "/ui/none.js").status == 404)
            #expect(try answer(node, "/ui/app.js", "PUT").status == 405)
        }
    }

    /// A file that is missing in `WebPage.files` would break the page, and so would a script or a
    /// style in the HTML, which the policy forbids.
    @Test func thePageHasAllThatItNames() throws {
        let names = Set(WebPage.files.map(\.name))
        for file in WebPage.files where !file.name.hasSuffix(".svg") {
            let text = String(decoding: file.bytes, as: UTF8.self)
            let named =
                text.matches(of: /(?:src|href)="([^".#]+\.\w+)"/).map(\.1)
                + text.matches(of: /from '\.\/([^']+)'/).map(\.1)
            for name in named { #expect(names.contains(String(name)), "\(name) in \(file.name)") }
            #expect(!text.contains("innerHTML") && !text.contains("http://"), "\(file.name)")
            #expect(!text.contains(/<script>|<style|style="|\son\w+="/), "\(file.name)")
        }
    }

    @Test func offMeansThatThereIsNone() throws {
        try withNode(.off) { node in
            for target in ["/ui", "/ui/", "/ui/app.js", "/ui/access"] {
                let status = try answer(node, target).status
                #expect(status == 404, "\(target)")
            }
        }
    }

    @Test func whatItsUserMay() throws {
        try withNode(.write) { node in
            #expect(
                try answer(node, "/ui/access").text
                    == #"{"ui":"write","auth":false,"user":null,"read":["/*"],"write":["/*"]}"#
                    + "\n")
            func change(_ target: String, _ body: String, _ user: String = "") throws {
                let client = try HTTPConnection(port: node.port)
                try client.send(
                    "PUT \(target) HTTP/1.1\r\nHost: h\r\n\(user)Content-Length: "
                        + "\(body.utf8.count)\r\n\r\n\(body)")
                let answer = try client.response()
                #expect(answer.status < 300, "\(answer.text)")
            }
            func header(_ credentials: String) -> String {
                "Authorization: Basic \(Data(credentials.utf8).base64EncodedString())\r\n"
            }
            try change("/v2/auth/users/root", #"{"user":"root","password":"r"}"#)
            try change(
                "/v2/auth/roles/guest",
                #"{"role":"guest","permissions":{"kv":{"read":["/open"],"write":[]}}}"#)
            try change(
                "/v2/auth/roles/app",
                #"{"role":"app","permissions":{"kv":{"read":["/app/*"],"write":["/app/w"]}}}"#)
            try change(
                "/v2/auth/users/bob", #"{"user":"bob","password":"b","roles":["app","none"]}"#)
            try change("/v2/auth/enable", "")
            #expect(
                try answer(node, "/ui/access").text
                    == #"{"ui":"write","auth":true,"user":null,"read":["/open"],"write":[]}"# + "\n"
            )
            #expect(
                try answer(node, "/ui/access", headers: header("bob:b")).text
                    == #"{"ui":"write","auth":true,"user":"bob","read":["/app/*"],"#
                    + #""write":["/app/w"]}"# + "\n")
            #expect(
                try answer(node, "/ui/access", headers: header("root:r")).text.contains(
                    #""read":["/*"]"#))
            let wrong = try answer(node, "/ui/access", headers: header("bob:c"))
            #expect(wrong.status == 401 && wrong["WWW-Authenticate"] == nil)
        }
    }

    @Test func theStatusOfAllMembers() throws {
        try withNode { node in
            let answer = try #require(GoldenJSON(try answer(node, "/v2/status/members").text))
            let members = try #require(answer["members"]?.elements)
            let member = try #require(members.first)
            #expect(member["member"]?.text == answer["member"]?.text)
            #expect(members.count == 1 && member["role"]?.text == "leader")
            #expect(member["seconds"]?.int == 0 && member["name"]?.text == "n1")
            #expect(member["status"]?["problems"]?.elements?.isEmpty == true)
            #expect(member["status"]?["wellSince"]?.text != nil)
        }
    }
}
