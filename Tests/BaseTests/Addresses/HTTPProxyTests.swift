import Addresses
import Testing
import TextFormats

@Suite struct HTTPProxyTests {
    @Test(arguments: [
        ("10.0.0.1:3128", "http://10.0.0.1:3128", nil), ("http://p", "http://p:80", nil),
        ("httpd:1", "http://httpd:1", nil), ("http://p:1/", "http://p:1", nil),
        ("http://u:p@h:1", "http://h:1", "Basic dTpw"),
        ("http://user:pa%3Ass%40@h:1", "http://h:1", "Basic dXNlcjpwYTpzc0A="),
        ("http://u@h:1", "http://h:1", "Basic dTo="),
        ("http://u%zz:@h:1", "http://h:1", "Basic dSV6ejo="),
    ])
    func read(_ text: String, _ endpoint: String, _ authorization: String?) throws {
        let proxy = try #require(HTTPProxy(text))
        #expect(proxy.description == endpoint && proxy.authorization == authorization)
    }

    @Test(arguments: ["", "https://p:1", "http://p:1/path", "socks5://p:1", "http://u:p@", "p:x"])
    func refused(_ text: String) { #expect(HTTPProxy(text) == nil) }

    @Test(arguments: [
        ("::ffff:10.0.0.1", "10.0.0.1"), ("10.0.0.1", "10.0.0.1"), ("::1", "::1"),
        ("::ffff:0:1", "::ffff:0:1"),
    ])
    func removesIPv4Mapping(_ text: String, _ plain: String) {
        #expect(text.withoutIPv4Mapping == plain)
    }
}
