import Foundation
import ProcessSupport
import TestSupport

/// A headless Chromium with one page, driven over its remote-debugging pipe: JSON messages, each
/// with a zero byte at its end.
///
/// It finds no host but the loopback addresses.
final class Browser {
    private let process: ChildProcess
    private let folder: TemporaryDirectory
    private let (input, output) = (Pipe(), Pipe())
    private var received: [UInt8] = []
    private var requestsCount = 0
    private var session: String?
    /// The exceptions and policy violations that the page has reported.
    private(set) var complaints: [String] = []

    init(_ executable: URL) throws {
        folder = try TemporaryDirectory()
        // The pipe has the descriptors 3 and 4.
        let words = [
            "/bin/sh", "-c", #"exec "$0" "$@" 3<&0 4>&1 </dev/null >/dev/null 2>&1"#,
            executable.path,
            "--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage",
            "--remote-debugging-pipe", "--user-data-dir=\(folder.path("profile"))",
            "--no-first-run", "--no-proxy-server", "--disable-background-networking",
            "--disable-component-update", "--disable-sync",
            "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "about:blank",
        ]
        process = try Invocation(words).start(
            input: .descriptor(input.fileHandleForReading.fileDescriptor),
            output: .descriptor(output.fileHandleForWriting.fileDescriptor), errors: .null)
        try input.fileHandleForReading.close()
        try output.fileHandleForWriting.close()
        let targets = try ask("Target.getTargets")["targetInfos"] as? [[String: Any]] ?? []
        let page = targets.first { $0["type"] as? String == "page" }
        session =
            try ask(
                "Target.attachToTarget",
                ["targetId": page?["targetId"] as? String ?? "", "flatten": true])["sessionId"]
            as? String
        for domain in ["Page", "Runtime", "Log"] { _ = try ask("\(domain).enable") }
    }

    deinit { process.stop() }

    func open(_ url: String) throws { _ = try ask("Page.navigate", ["url": url]) }

    func resize(width: Int, height: Int) throws {
        _ = try ask(
            "Emulation.setDeviceMetricsOverride",
            ["width": width, "height": height, "deviceScaleFactor": 1, "mobile": false])
    }

    /// Returns the value of a JavaScript expression.
    @discardableResult
    func value(_ script: String) throws -> Any? {
        let answer = try ask(
            "Runtime.evaluate",
            ["expression": script, "awaitPromise": true, "returnByValue": true])
        if let fault = answer["exceptionDetails"] {
            throw HarnessError("\(script): \(fault)")
        }
        return (answer["result"] as? [String: Any])?["value"]
    }

    /// Returns the visible text of an element.
    func text(_ selector: String = "body") throws -> String {
        try value("document.querySelector('\(selector)')?.innerText ?? ''") as? String ?? ""
    }

    /// Clicks on the first button or link whose text begins with `text`, as soon as there is one.
    func click(_ text: String) throws {
        try waitUntil("there is a button \(text)") {
            try value(
                """
                [...document.querySelectorAll('button, a')].some((one) => {
                  if (!one.checkVisibility() || !one.innerText.startsWith('\(text)')) return false;
                  one.click();
                  return true;
                })
                """) as? Bool == true
        }
    }

    func type(_ text: String, into selector: String) throws {
        try value(
            """
            (field => {
              field.value = '\(text)';
              field.dispatchEvent(new Event('input', { bubbles: true }));
            })(document.querySelector('\(selector)'))
            """)
    }

    /// Fills in a form and sends it.
    func submit(_ form: String, _ fields: [String: String]) throws {
        for (name, text) in fields {
            try value("document.querySelector('\(form)').elements['\(name)'].value = '\(text)'")
        }
        try value("document.querySelector('\(form)').requestSubmit()")
    }

    // MARK: - Messages

    private func ask(_ method: String, _ parameters: [String: Any] = [:]) throws -> [String: Any] {
        requestsCount += 1
        var message: [String: Any] = [
            "id": requestsCount, "method": method, "params": parameters,
        ]
        if let session { message["sessionId"] = session }
        let data = try JSONSerialization.data(withJSONObject: message)
        try input.fileHandleForWriting.write(contentsOf: data + [0])
        while true {
            let answer = try next()
            guard answer["id"] as? Int == requestsCount else {
                note(answer)
                continue
            }
            if let result = answer["result"] as? [String: Any] { return result }
            throw HarnessError("\(method): \(answer)")
        }
    }

    private func next() throws -> [String: Any] {
        while true {
            if let end = received.firstIndex(of: 0) {
                let data = Data(received[..<end])
                received.removeFirst(end + 1)
                return try JSONSerialization.jsonObject(with: data) as? [String: Any] ?? [:]
            }
            let handle = output.fileHandleForReading
            var wait = pollfd(fd: handle.fileDescriptor, events: Int16(POLLIN), revents: 0)
            guard poll(&wait, 1, Int32(30_000 * Patience.factor)) > 0,
                case let data = handle.availableData, !data.isEmpty
            else { throw HarnessError("the browser does not answer") }
            received += data
        }
    }

    private func note(_ event: [String: Any]) {
        let parameters = event["params"] as? [String: Any] ?? [:]
        switch event["method"] as? String {
        case "Runtime.exceptionThrown": complaints.append("\(parameters)")
        case "Log.entryAdded":
            let entry = parameters["entry"] as? [String: Any] ?? [:]
            // HTTP error responses are expected.
            if entry["source"] as? String != "network" { complaints.append("\(entry)") }
        default: break
        }
    }
}
