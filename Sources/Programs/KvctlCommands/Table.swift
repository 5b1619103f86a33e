/// A text table whose columns are sized to their contents.
struct Table {
    private var rows: [[String]]
    private var alarmingRows: Set<Int> = []

    init(_ header: String...) { rows = [header] }

    /// - Parameter isAlarming: whether the row is red on a terminal.
    mutating func add(_ cells: String..., isAlarming: Bool = false) {
        if isAlarming { alarmingRows.insert(rows.count) }
        rows.append(
            Console.printsToTerminal ? cells.map { TerminalText.escaped(Array($0.utf8)) } : cells)
    }

    var isEmpty: Bool { rows.count == 1 }

    /// - Parameter isColored: whether to highlight the header.
    func text(isColored: Bool = Console.showsColor) -> String {
        let widths = (rows.first ?? []).indices.map { column in
            rows.map { $0[column].count }.max() ?? 0
        }
        let lines = rows.enumerated().map { number, row in
            var line = ""
            for (column, cell) in row.enumerated() {
                line += cell
                guard column < row.count - 1 else { continue }
                line += String(repeating: " ", count: widths[column] - cell.count + 2)
            }
            guard isColored, number == 0 || alarmingRows.contains(number) else { return line }
            return "\u{1b}[\(number == 0 ? 1 : 31)m\(line)\u{1b}[0m"
        }
        return lines.joined(separator: "\n")
    }

    func show() { Console.draw(text() + "\n") }
}
