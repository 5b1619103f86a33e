/// An image with one or more line plots side by side.
struct LinePlots {
    struct Line {
        var name: String
        /// Points without a value interrupt the line.
        var points: [(x: Double, y: Double?)]
    }

    struct Panel {
        var title = ""
        var xLabel: String
        var yLabel = ""
        var isLogX = false
        var isLogY = false
        /// Marks of the x axis with their texts, or none for gnuplot's.
        var xTicks: [(text: String, x: Double)] = []
        var lines: [Line]
    }

    var title: String
    /// Whether all panels have the same y axis.
    var sharesYAxis = false
    var panels: [Panel]

    private static let height = 340

    var commands: [String] {
        var names: [String] = []
        for line in panels.flatMap(\.lines) where !names.contains(line.name) {
            names.append(line.name)
        }
        let width = panels.count == 1 ? 760 : 300 * panels.count
        let panelWidth = Double(width) / Double(panels.count)
        var commands = Gnuplot.head(title, names, width: width, height: Self.height)
        commands.append("set multiplot")
        let lines = panels.flatMap(\.lines)
        for (index, panel) in panels.enumerated() {
            let start = Double(index) * panelWidth
            commands += panel.commands(
                // gnuplot leaves out a label of the y axis that does not fit.
                left: (start + 76) / Double(width),
                right: (start + panelWidth - 14) / Double(width), names: names,
                yAxisOf: sharesYAxis ? lines : panel.lines)
            // The title and the legend are drawn with the first panel.
            commands.append("unset label")
        }
        return commands
    }
}

extension LinePlots.Panel {
    fileprivate func commands(
        left: Double, right: Double, names: [String], yAxisOf scale: [LinePlots.Line]
    ) -> [String] {
        let xs = lines.flatMap(\.points).map(\.x)
        let ys = scale.flatMap(\.points).compactMap(\.y)
        var commands = [
            "set lmargin at screen \(left)", "set rmargin at screen \(right)",
            "set tmargin at screen 0.78", "set bmargin at screen 0.19",
            "set title '\(title)' offset 0,-0.4", "set xlabel '\(xLabel)' offset 0,0.3",
            "set ylabel '\(yLabel)' offset 0.8,0", "unset logscale",
            "set xrange [\(Self.range(xs, isLog: isLogX))]",
            "set yrange [\(Self.range(ys, isLog: isLogY))]",
        ]
        if isLogX { commands.append("set logscale x") }
        if isLogY { commands.append("set logscale y") }
        let ticks = xTicks.map { "'\($0.text)' \($0.x)" }.joined(separator: ", ")
        commands.append(xTicks.isEmpty ? "set xtics autofreq" : "set xtics (\(ticks))")
        var plots: [String] = []
        for (index, line) in lines.enumerated() {
            commands.append("$line\(index) << END")
            commands += line.points.map { point in point.y.map { "\(point.x) \($0)" } ?? "" }
            commands.append("END")
            let color = Gnuplot.color(names.firstIndex(of: line.name) ?? index)
            plots.append(
                "$line\(index) using 1:2 with linespoints lw 2 pt 7 ps 0.4 lc rgb '\(color)' "
                    + "notitle")
        }
        commands.append("plot " + plots.joined(separator: ", "))
        return commands
    }

    /// A linear axis begins at 0.
    private static func range(_ values: [Double], isLog: Bool) -> String {
        let high = values.max() ?? 1
        guard isLog else { return "0:\(high > 0 ? high * 1.05 : 1)" }
        return "\((values.min() ?? 1) / 1.3):\(high * 1.3)"
    }
}
