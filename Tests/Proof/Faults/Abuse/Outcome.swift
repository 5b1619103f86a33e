package import ProcessSupport

/// The limits for a kvd under attack.
package struct AbuseLimits: Sendable {
    /// The light client's p99 relative to its quiet value, or nil not to check it.
    package var slowdownMax: Double? = 5
    /// The permitted growth of memory and descriptors after the attack.
    package var growthMax = 0.1
    /// Memory growth that is always permitted, because kvd is small at its start.
    package var growthBytesMin = 0
    /// How long kvd may take to release memory and descriptors.
    package var patience = Duration.seconds(30)
    /// The number of lines that kvd may log during an attack.
    package var logLinesMax = 1000

    package init() {}
}

package struct Outcome: Sendable {
    package let name: String
    package var quiet = LightClient.Reading()
    package var during = LightClient.Reading()
    /// The light client's figures during the same attack on a `Sink`. Only measured if `during`
    /// exceeds its limit. If this does, too, the machine is too slow to judge kvd.
    package var control: LightClient.Reading?
    package var before = Footprint()
    /// The highest values during the attack.
    package var peak = Footprint()
    package var after = Footprint()
    package var tally = ConnectionCounts()
    package var logLines = 0
    /// The exceeded limits with their figures.
    package var misses: [String] = []

    package init(name: String) { self.name = name }

    func isSlow(_ reading: LightClient.Reading, beyond slowdownMax: Double) -> Bool {
        reading.p99 > slowdownMax * quiet.p99
    }

    package static let columns = [
        "abuse", "p99 quiet", "during", "ratio", "of a sink", "RSS before", "peak", "after", "fds",
        "peak",
        "after", "log", "verdict", "connections",
    ]

    package var cells: [String] {
        func mebibytes(_ footprint: Footprint) -> String {
            String((Double(footprint.residentBytes) / 104857.6).rounded() / 10)
        }
        return [
            name, Self.milliseconds(quiet.p99), Self.milliseconds(during.p99),
            ratio(during), control.map(ratio) ?? "",
            mebibytes(before), mebibytes(peak), mebibytes(after), "\(before.descriptorCount)",
            "\(peak.descriptorCount)", "\(after.descriptorCount)", "\(logLines)",
            misses.isEmpty ? "ok" : "MISSED", tally.text,
        ]
    }

    private func ratio(_ reading: LightClient.Reading) -> String {
        "\(((reading.p99 / quiet.p99) * 10).rounded() / 10)"
    }

    private static func milliseconds(_ microseconds: Double) -> String {
        "\((microseconds / 10).rounded() / 100)"
    }

    /// Formats the outcomes as a Markdown table.
    package static func table(_ outcomes: [Outcome]) -> String {
        let rows = [columns] + outcomes.map(\.cells)
        let widths = columns.indices.map { n in rows.map { $0[n].count }.max() ?? 0 }
        var lines = rows.map { row in
            "| "
                + zip(row, widths).map { $0 + String(repeating: " ", count: $1 - $0.count) }
                .joined(separator: " | ") + " |"
        }
        lines.insert(
            "|" + widths.map { String(repeating: "-", count: $0 + 2) + "|" }.joined(), at: 1)
        return lines.joined(separator: "\n")
    }
}
