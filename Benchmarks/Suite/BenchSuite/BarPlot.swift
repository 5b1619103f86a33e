import LoadGenerator

/// An image with horizontal bars that consist of named parts.
struct BarPlot {
    struct Bar {
        var name: String
        var parts: [(name: String, value: Double)]

        var total: Double { parts.reduce(0) { $0 + $1.value } }
    }

    var title: String
    var xLabel: String
    var bars: [Bar]

    private static let barHeight = 0.35

    var commands: [String] {
        var names: [String] = []
        for part in bars.flatMap(\.parts) where !names.contains(part.name) {
            names.append(part.name)
        }
        let height = 130 + 30 * bars.count
        let ticks = bars.enumerated().map { "'\($0.element.name)' \($0.offset)" }
        var commands = Gnuplot.head(title, names, width: 760, height: height)
        commands += [
            "set lmargin at screen 0.26", "set rmargin at screen 0.93",
            "set tmargin at screen \(1 - 60 / Double(height))",
            "set bmargin at screen \(60 / Double(height))",
            "set xrange [0:\((bars.map(\.total).max() ?? 1) * 1.1)]",
            "set yrange [\(Double(bars.count) - 0.4):-0.6]", "set xlabel '\(xLabel)' offset 0,0.3",
            "unset grid", "set ytics scale 0 (\(ticks.joined(separator: ", ")))",
        ]
        for (row, bar) in bars.enumerated() {
            var left = 0.0
            for part in bar.parts {
                let color = Gnuplot.color(names.firstIndex(of: part.name) ?? 0)
                commands.append(
                    "set object rectangle from \(left),\(Double(row) - Self.barHeight) "
                        + "to \(left + part.value),\(Double(row) + Self.barHeight) "
                        + "fc rgb '\(color)' fs solid noborder")
                left += part.value
            }
            commands.append("set label '\(decimals(left, 1))' at \(left),\(row) offset 0.6,0")
        }
        commands.append("plot NaN notitle")
        return commands
    }
}
