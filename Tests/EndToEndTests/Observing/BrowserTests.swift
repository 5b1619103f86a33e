import Foundation
import ProcessSupport
import TestSupport
import Testing

/// The page `/ui/` in a real browser.
@Suite(
    .serialized,
    .enabled(
        if: ExternalPrograms.chromium != nil,
        "chromium is not installed: Scripts/prove ui installs it"))
struct BrowserTests {
    private func browser() throws -> Browser {
        try Browser(try #require(ExternalPrograms.chromium))
    }

    private func wait(
        for text: String, in selector: String = "body", _ browser: Browser,
        at location: SourceLocation = #_sourceLocation
    ) throws {
        do {
            try waitUntil("\(text) in \(selector)") { try browser.text(selector).contains(text) }
        } catch {
            Issue.record("\(error); the page:\n\(try browser.text())", sourceLocation: location)
            throw error
        }
    }

    @Test func membersAndLiveKeys() throws {
        let cluster = try KvdCluster(size: 3)
        // A short heartbeat would make a busy disk a problem.
        let flags = [
            "--ui", "write", "--heartbeat-interval", "1000", "--election-timeout", "5000",
        ]
        for n in 0..<3 { try cluster.start(n, adding: flags) }
        try cluster.waitReady()
        let client = try cluster.client(0)
        func put(_ key: String, _ form: String) throws {
            #expect(try client.request("PUT", "/v2/keys\(key)", form: form).status < 300)
        }
        try put("/config/%3Ci%3Ename", "value=<b>bold</b><script>alert(1)</script>")
        let browser = try browser()
        try browser.open("http://127.0.0.1:\(cluster.clientPorts[0])/ui/")
        // This machine's disk may be nearly full.
        try waitUntil("a healthy cluster in \((try? browser.text("#health")) ?? "")") {
            let text = try browser.text("#health")
            return text.contains("All well since")
                || (text.contains("Writes work. 1 problem.") && text.contains("Little disk space"))
        }
        for name in ["m1", "m2", "m3", "leader"] { try wait(for: name, in: "#members", browser) }
        for text in ["0 keys", "quota 2.1 GB", " MB"] {
            try wait(for: text, in: "#stores", browser)
        }

        try browser.click("config/")
        try wait(for: "<i>name", in: "#keys", browser)
        try wait(for: "<b>bold</b>", in: "#keys", browser)
        try put("/config/lock", "value=me&ttl=600")
        try wait(for: "9m 5", in: "#keys", browser)
        try browser.click("lock")
        try wait(for: "me", in: ".key pre", browser)
        try put("/config/lock", "value=you")
        try wait(for: "you", in: ".key pre", browser)
        try browser.click("History")
        try wait(for: "me", in: ".history", browser)

        // A change that came between is not overwritten.
        try browser.click("Edit")
        try put("/config/lock", "value=between")
        try wait(for: "between", in: ".key pre", browser)
        try browser.submit(".write", ["value": "mine"])
        try wait(for: "has changed the key meanwhile", in: ".write", browser)
        try browser.submit(".write", ["value": "mine"])
        try wait(for: "mine", in: ".key pre", browser)
        #expect(
            try client.request("GET", "/v2/keys/config/lock").node["value"] as? String == "mine")
        #expect(try client.request("DELETE", "/v2/keys/config/lock").status == 200)
        try wait(for: "Deleted at index", in: ".key", browser)

        cluster.killNine(2)
        try wait(for: "There is no connection to member m3", in: "#problems", browser)
        try wait(for: "On m1 and m2", in: "#problems summary", browser)
        let line = try browser.text("#problems li")
        #expect(!line.contains("How to fix it"))
        try browser.value("document.querySelector('#problems summary').click()")
        try waitUntil("a refresh") { try !line.contains(browser.text("#problems summary")) }
        #expect(try browser.text("#problems li").contains("m2: there is no connection"))
        try wait(for: "only 2 of 3 members answer", in: "#health", browser)
        try wait(for: "m3", in: "#members .down", browser)
        cluster.killNine(1)
        try wait(for: "No quorum: writes fail", in: "#health", browser)
        try cluster.start(1, adding: flags)
        // The page says so, and goes on when the member is back.
        cluster.killNine(0)
        try wait(for: "This member does not answer", in: "#problems", browser)
        try cluster.start(0, adding: flags)
        try wait(for: "leader", in: "#members", browser)
        #expect(browser.complaints == [])
    }

    @Test func manyKeysComeInPages() throws {
        let cluster = try KvdCluster(size: 1).started()
        let client = try cluster.client(0)
        for n in 100..<350 {
            _ = try client.request("PUT", "/v2/keys/many/k\(n)", form: "value=\(n)")
        }
        let browser = try browser()
        try browser.open("http://127.0.0.1:\(cluster.clientPorts[0])/ui/#/many")
        try wait(for: "100 of 250", in: "#keys", browser)
        #expect(try !browser.text("#keys").contains("k200"))
        // Changes behind the page are not shown, and come with it.
        _ = try client.request("PUT", "/v2/keys/many/k201", form: "value=changed")
        try browser.click("Show more")
        try wait(for: "200 of 250", in: "#keys", browser)
        try browser.click("Show more")
        try wait(for: "k349", in: "#keys", browser)
        #expect(try browser.text("#keys").contains("changed"))
        // `--ui read` is the default.
        try browser.click("k100")
        try wait(for: "Index ", in: ".key", browser)
        #expect(try !browser.text().contains("Edit"))
        try browser.type("k33", into: "#keys input")
        try waitUntil("the list begins with k330") {
            try browser.text("#keys").hasPrefix("k330")
        }
        try browser.submit("#find", ["query": "*/K?00"])
        try wait(for: "Found 3 in 250 keys.", in: "#survey", browser)
        #expect(browser.complaints == [])
    }

    @Test func usersSeeWhatTheyMay() throws {
        let cluster = try KvdCluster(size: 1).started()
        let client = try cluster.client(0)
        _ = try client.request("PUT", "/v2/keys/app/x", form: "value=visible")
        _ = try client.request("PUT", "/v2/keys/other", form: "value=hidden")
        for (name, body) in [
            ("users/root", #"{"user":"root","password":"r"}"#),
            ("roles/guest", #"{"role":"guest","permissions":{"kv":{"read":[],"write":[]}}}"#),
            ("roles/app", #"{"role":"app","permissions":{"kv":{"read":["/app/*"]}}}"#),
            ("users/bob", #"{"user":"bob","password":"b","roles":["app"]}"#), ("enable", ""),
        ] {
            #expect(try client.json("PUT", "/v2/auth/\(name)", body).status < 300, "\(name)")
        }
        let browser = try browser()
        try browser.open("http://127.0.0.1:\(cluster.clientPorts[0])/ui/")
        try wait(for: "Sign in to see keys", browser)
        try browser.submit("#sign-in", ["name": "bob", "password": "wrong"])
        try wait(for: "Wrong password", in: "#sign-in", browser)
        try browser.submit("#sign-in", ["name": "bob", "password": "b"])
        try wait(for: "visible", in: "#keys", browser)
        #expect(try !browser.text().contains("hidden"))
        #expect(try browser.value("document.cookie + localStorage.length") as? String == "0")
        try browser.click("Sign out")
        try wait(for: "Sign in to see keys", browser)
        #expect(browser.complaints == [])
    }

    // MARK: - v3

    private func base64(_ text: String) -> String { Data(text.utf8).base64EncodedString() }

    private func call(_ cluster: KvdCluster, _ path: String, _ fields: [String: Any]) throws {
        let body = String(
            decoding: try JSONSerialization.data(withJSONObject: fields), as: UTF8.self)
        let answer = try cluster.client(0).json("POST", "/v3/\(path)", body)
        #expect(answer.status == 200, "\(answer.text)")
    }

    private func put(_ cluster: KvdCluster, _ key: String, _ value: String, lease: Int = 0) throws {
        try call(cluster, "kv/put", ["key": base64(key), "value": base64(value), "lease": lease])
    }

    @Test func v3KeysHaveRevisionsHistoryAndLeases() throws {
        let cluster = try KvdCluster(size: 1)
        try cluster.startAndWait(0, adding: ["--ui", "write"])
        try call(cluster, "lease/grant", ["ID": 255, "TTL": 600])
        try put(cluster, "/app/config", "first")
        try put(cluster, "/app/config", #"{"size":12345678901234567890}"#, lease: 255)
        try put(cluster, "/app/a b\n<i>", "\0\u{1}")
        try put(cluster, "other", "x")
        let browser = try browser()
        try browser.resize(width: 1400, height: 900)
        try browser.open("http://127.0.0.1:\(cluster.clientPorts[0])/ui/")
        try wait(for: "3 keys at revision 5", in: "#keys", browser)
        try browser.click("Sizes")
        try wait(for: "60 B in 3 keys.", in: "#survey", browser)
        try browser.submit("#find", ["query": "CONF"])
        try wait(for: "Found 1 in 3 keys.", in: "#survey", browser)
        try browser.click("/app/config")
        try wait(for: "12345678901234567890", in: "#pane .literal", browser)
        try wait(for: "left of 600 s", in: "#pane", browser)
        try browser.click("History")
        try wait(for: "first", in: ".history", browser)

        // A change that came between is not overwritten, and the key stays on its lease.
        try browser.click("Edit")
        try put(cluster, "/app/config", "between", lease: 255)
        try browser.submit(".write", ["value": "mine"])
        try wait(for: "has changed the key meanwhile", in: ".write", browser)
        try browser.submit(".write", ["value": "mine"])
        try wait(for: "mine", in: "#pane pre", browser)
        try browser.click("Leases")
        try wait(for: "/app/config", in: "#survey", browser)
        try call(cluster, "lease/revoke", ["ID": 255])
        try wait(for: "This key was deleted", in: "#pane", browser)

        try browser.click("Close")
        try browser.click("/app/")
        try wait(for: #"a␣b\n<i>"#, in: "#keys", browser)
        try browser.click("a␣b")
        try wait(for: "000000  00 01", in: "#pane pre", browser)
        try wait(for: "/s", in: "#commits strong", browser)
        #expect(browser.complaints == [])
    }

    @Test func objectsOfKubernetesAndTheirWriterAreShown() throws {
        let cluster = try KvdCluster(size: 1).started()
        let folder = ProcessSupport.packageFolder.appending(path: "Fixtures/kubernetes")
        for name in ["secret", "deployment", "encrypted"] {
            let value = try Data(contentsOf: folder.appending(path: "\(name).bin"))
            let key = Data("/registry/shop/\(name)".utf8).base64EncodedString()
            let json = #"{"key":"\#(key)","value":"\#(value.base64EncodedString())"}"#
            #expect(try cluster.client(0).request("POST", "/v3/kv/put", form: json).status == 200)
        }
        let browser = try browser()
        try browser.resize(width: 1400, height: 900)
        try browser.open("http://127.0.0.1:\(cluster.clientPorts[0])/ui/#v3:/registry/shop/")
        for text in ["Deployment (apps/v1)", "encrypted by Kubernetes with aescbc"] {
            try wait(for: text, in: "#keys", browser)
        }
        try browser.click("secret")
        try browser.click("History")
        try wait(for: "password: (hidden, 7 B)", in: ".history", browser)
        try wait(for: "namespace: shop", in: ".key pre", browser)
        let hidden = try browser.text()
        #expect(!hidden.contains("hunter2") && !hidden.contains("aHVudGVyMg"))
        try browser.click("Show the data")
        try wait(for: "password: hunter2", in: ".key pre", browser)

        try browser.click("Top clients")
        try wait(for: "v3, by 127.0.0.1", in: "#top", browser)
        let overflowing = """
            [...document.querySelectorAll('html, aside section, #top')]
              .filter((one) => one.scrollWidth > one.clientWidth).length
            """
        #expect(try browser.value(overflowing) as? Int == 0)
        #expect(browser.complaints.isEmpty, "\(browser.complaints)")
    }

    @Test func v3UsersSeeWhatTheyMay() throws {
        let cluster = try KvdCluster(size: 1)
        try cluster.startAndWait(0, adding: ["--bcrypt-cost", "4"])
        try put(cluster, "mine", "visible")
        try put(cluster, "other", "hidden")
        for name in ["root", "bob"] {
            try call(cluster, "auth/user/add", ["name": name, "password": "p"])
            try call(cluster, "auth/role/add", ["name": name])
            try call(cluster, "auth/user/grant", ["user": name, "role": name])
        }
        try call(cluster, "auth/role/grant", ["name": "bob", "perm": ["key": base64("mine")]])
        try call(cluster, "auth/enable", [:])
        let browser = try browser()
        try browser.open("http://127.0.0.1:\(cluster.clientPorts[0])/ui/")
        try wait(for: "Sign in to see keys", browser)
        try browser.submit("#sign-in", ["name": "bob", "password": "wrong"])
        try wait(for: "Wrong password", in: "#sign-in", browser)
        try browser.submit("#sign-in", ["name": "bob", "password": "p"])
        try wait(for: "visible", in: "#keys", browser)
        #expect(try !browser.text().contains("other"))
        try browser.click("Sign out")
        try wait(for: "Sign in to see keys", browser)
        #expect(try !browser.text().contains("visible"))
        #expect(browser.complaints == [])
    }
}
