import Foundation
import TestSupport

/// The names below `.test`, by `Tests/Shims/names.c`.
///
/// It affects the programs that are started with its `environment`.
package final class NameServer {
    package enum Pace: Equatable, Sendable {
        case prompt
        case slow(milliseconds: Int)
        case silent
    }

    private let shim: Shim
    private var addresses: [String: String] = [:]

    /// Compiles the shim. No name exists at first.
    package init() throws { shim = try Shim("names") }

    package var environment: [String: String] {
        ["LD_PRELOAD": shim.preload, "SHIM_NAMES": shim.folder.path]
    }

    /// - Parameter address: nil for the host's last one, or 127.0.0.1.
    package func set(_ host: String, to address: String? = nil, _ pace: Pace = .prompt) throws {
        let address = address ?? addresses[host] ?? "127.0.0.1"
        addresses[host] = address
        let delay =
            switch pace {
            case .prompt: 0
            case .slow(let milliseconds): milliseconds
            case .silent: -1
            }
        try "\(address) \(delay)".write(
            toFile: shim.folder.path(host), atomically: true, encoding: .utf8)
    }

    package func setAll(_ pace: Pace) throws {
        for host in addresses.keys { try set(host, pace) }
    }
}
