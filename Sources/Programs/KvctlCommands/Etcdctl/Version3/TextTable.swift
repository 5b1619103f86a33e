/// The table of `--write-out=table`: titles in the middle of their columns, and cells at the right.
struct TextTable {
    let titles: [String]
    let rows: [[String]]

    /// - Parameter titles: separated by commas.
    init(_ titles: String, _ rows: [[String]]) {
        (self.titles, self.rows) = (titles.split(separator: ", ").map { $0.uppercased() }, rows)
    }

    var lines: [String] {
        let widths = titles.indices.map { column in
            ([titles] + rows).map { $0[column].count }.max() ?? 0
        }
        func line(_ cells: [String], isCentered: Bool) -> String {
            zip(cells, widths).map { cell, width in
                let gap = width - cell.count
                let left = isCentered ? gap / 2 : gap
                return "| " + String(repeating: " ", count: left) + cell
                    + String(repeating: " ", count: gap - left + 1)
            }.joined() + "|"
        }
        let rule = widths.map { "+" + String(repeating: "-", count: $0 + 2) }.joined() + "+"
        return [rule, line(titles, isCentered: true), rule]
            + rows.map { line($0, isCentered: false) } + [rule]
    }

    /// Returns a size in powers of 1000, with two digits at least: `20 kB`, `1.5 MB`.
    static func size(_ bytes: Int64) -> String {
        guard bytes >= 10 else { return "\(bytes) B" }
        var (value, units) = (Double(bytes), ["B", "kB", "MB", "GB", "TB", "PB", "EB"][...])
        while value >= 1000, units.count > 1 { (value, units) = (value / 1000, units.dropFirst()) }
        let tenths = Int(value * 10 + 0.5)
        let number =
            tenths < 100
            ? "\(tenths / 10).\(tenths % 10)"
            : "\(Int((Double(tenths) / 10).rounded(.toNearestOrEven)))"
        return "\(number) \(units.first ?? "")"
    }
}
