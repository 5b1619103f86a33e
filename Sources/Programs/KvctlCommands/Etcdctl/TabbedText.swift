/// Aligns text at its tabs, as Go's `tabwriter` does with tab stops of 8 and a padding of 1.
///
/// A column is a run of lines that all have a tab in the same position. So each block of lines is
/// aligned by itself, and what follows a line's last tab belongs to no column.
struct TabbedText {
    private let lines: [[Substring]]
    private var widths: [Int] = []
    private var result = ""

    static func align(_ text: String) -> String {
        var aligner = TabbedText(text)
        aligner.format(0..<aligner.lines.count)
        return aligner.result
    }

    private init(_ text: String) {
        lines = text.split(separator: "\n", omittingEmptySubsequences: false)
            .map { $0.split(separator: "\t", omittingEmptySubsequences: false) }
    }

    private mutating func format(_ range: Range<Int>) {
        let column = widths.count
        var (start, line) = (range.lowerBound, range.lowerBound)
        while line < range.upperBound {
            guard column < lines[line].count - 1 else {
                line += 1
                continue
            }
            write(start..<line)
            start = line
            var width = 0
            while line < range.upperBound, column < lines[line].count - 1 {
                width = max(width, lines[line][column].unicodeScalars.count + 1)
                line += 1
            }
            widths.append(width)
            format(start..<line)
            widths.removeLast()
            start = line
        }
        write(start..<range.upperBound)
    }

    private mutating func write(_ range: Range<Int>) {
        for line in range {
            for (column, cell) in lines[line].enumerated() {
                result += cell
                guard column < widths.count else { continue }
                let stop = (widths[column] + 7) / 8 * 8
                let missing = stop - cell.unicodeScalars.count
                result += String(repeating: "\t", count: (missing + 7) / 8)
            }
            if line < lines.count - 1 { result += "\n" }
        }
    }
}
