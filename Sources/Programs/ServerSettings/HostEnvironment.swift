internal import TextFormats

/// The parts of the host that the configuration depends on, besides the environment. The closures
/// are called only when needed.
package struct HostEnvironment: Sendable {
    /// The variables in `/etc/environment`.
    package var environmentFile: [String: String]
    /// Returns the interface of the default route, or nil if there is no such route.
    package var defaultInterface: @Sendable () -> String?
    /// Returns an interface's first IPv4 address.
    package var address: @Sendable (_ interface: String) -> String?
    /// Returns whether the data dir holds a member's log. The flags about the initial members are
    /// then ignored.
    package var holdsMember: @Sendable (_ dataDirectory: String, _ walDirectory: String?) -> Bool
    /// Returns a host's first address.
    package var resolve: @Sendable (_ host: String) -> String?
    /// Returns a file's bytes, up to the given count.
    package var readFile:
        @Sendable (_ path: String, _ bytesMax: Int) -> Result<[UInt8], ReadError> = {
            _, _ in .failure(ReadError(reason: "No such file or directory"))
        }

    /// nil outside the container image.
    package var image: ImageLayout?

    package struct ReadError: Error {
        let reason: String
    }

    package init(
        environmentFile: [String: String] = [:],
        defaultInterface: @escaping @Sendable () -> String? = { nil },
        address: @escaping @Sendable (_ interface: String) -> String? = { _ in nil },
        holdsMember:
            @escaping @Sendable (_ dataDirectory: String, _ walDirectory: String?) -> Bool =
            { _, _ in false },
        resolve: @escaping @Sendable (_ host: String) -> String? = { _ in nil }
    ) {
        self.environmentFile = environmentFile
        self.defaultInterface = defaultInterface
        self.address = address
        self.holdsMember = holdsMember
        self.resolve = resolve
    }

    /// Parses the `NAME=value` lines of `/etc/environment`. Quotes around the value and a leading
    /// `export` are optional.
    package static func parse(environmentFile text: String) -> [String: String] {
        var values: [String: String] = [:]
        for line in text.split(whereSeparator: \.isNewline) {
            var line = String(line.drop { $0 == "\u{FEFF}" }).trimmingSpaces()
            if line.hasPrefix("export ") { line = String(line.dropFirst(7)).trimmingSpaces() }
            guard !line.hasPrefix("#"), let equals = line.firstIndex(of: "=") else { continue }
            var value = line[line.index(after: equals)...]
            for quote in ["\"", "'"]
            where value.count > 1 && value.hasPrefix(quote) && value.hasSuffix(quote) {
                value = value.dropFirst().dropLast()
            }
            values[String(line[..<equals])] = String(value)
        }
        return values
    }
}
