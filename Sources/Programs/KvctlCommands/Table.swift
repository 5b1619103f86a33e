internal import CommandSupport

/// A text table whose columns are sized to their contents.
struct Table {
    private var rows: [[String]]

    init(_ header: String...) { rows = [header] }

    mutating func add(_ cells: String...) { rows.append(cells) }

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
            return isColored && number == 0 ? "\u{1b}[1m\(line)\u{1b}[0m" : line
        }
        return lines.joined(separator: "\n")
    }

    func show() { Console.print(text()) }
}
