import Testing

@testable import ServerSettings

/// Variables from a file with Windows line ends.
@Suite struct LineEndTests {
    private func dataDirectory(_ environment: [String: String], living: String = "") -> String? {
        let machine = HostEnvironment(holdsMember: { directory, _ in directory == living })
        let result = Configuration.read(arguments: [], environment: environment, machine: machine)
        guard case .run(let configuration) = result else { return nil }
        return configuration.dataDirectory
    }

    @Test func carriageReturnsAreNoPartOfValues() {
        let url = "http://127.0.0.1:33679\r"
        let environment = [
            "ETCD_DATA_DIR": "a.etcd\r", "ETCD_LISTEN_CLIENT_URLS": url,
            "ETCD_ADVERTISE_CLIENT_URLS": url, "ETCD_WAL_DIR": "\r",
        ]
        #expect(dataDirectory(environment) == "a.etcd")
        #expect(
            HostEnvironment.parse(environmentFile: "\u{FEFF}A=1\r\nB='2'\r\n") == [
                "A": "1", "B": "2",
            ])
    }

    @Test func aMemberKeepsTheDirectoryThatItWasStartedIn() {
        #expect(dataDirectory(["ETCD_DATA_DIR": "a.etcd\r"], living: "a.etcd\r") == "a.etcd\r")
        #expect(dataDirectory(["ETCD_NAME": "a\r"], living: "a\r.etcd") == "a\r.etcd")
    }
}
