import Glibc
import LoadGenerator

/// Draws SVG images with gnuplot. Their text follows the reader's light or dark theme.
///
///     title
///     ● kvd  ● etcd            the legend, outside of the data
///     ┌ put ──┐ ┌ get ──┐      panels
enum Gnuplot {
    /// Readable on white and on black.
    private static let colors = [
        "#2f81f7", "#e0722c", "#2da44e", "#a371f7", "#d4408f", "#8c959f",
    ]

    static func color(_ index: Int) -> String { colors[index % colors.count] }

    /// Draws `NAME.svg` in `folder`.
    static func draw(_ name: String, _ commands: [String], in folder: String) throws(BenchError) {
        let path = "\(folder)/\(name).svg"
        let script = "\(path).gnuplot"
        defer { unlink(script) }
        let lines = commands + ["unset multiplot", "set output"]
        try FileText.write(lines.joined(separator: "\n") + "\n", to: script)
        let output = try Program.output(of: ["gnuplot", "-e", "image = '\(path)'", script])
        guard let image = FileText.read(path) else {
            throw BenchError(
                .badResults(file: path, reason: "gnuplot has not drawn it"), advice: output)
        }
        try FileText.write(themed(image), to: path)
    }

    /// Replaces gnuplot's black by the theme's colour of text, and removes empty groups.
    static func themed(_ image: String) -> String {
        let style =
            "<style>svg{color:#1f2328}g{color:inherit}"
            + "@media(prefers-color-scheme:dark){svg{color:#e6edf3}}</style>"
        let canvas = "<g id=\"gnuplot_canvas\">"
        return image.replacing("fill=\"black\"", with: "fill=\"currentColor\"")
            .replacing("stroke='black'", with: "stroke='currentColor'")
            .replacing(/<g [^>]*>\s*<\/g>\n/, with: "")
            .replacing(canvas, with: "\(style)\n\(canvas)")
    }

    /// The commands for the size, the title and a legend of `names`.
    static func head(_ title: String, _ names: [String], width: Int, height: Int) -> [String] {
        let row = 20 / Double(height)
        var lines = [
            "set terminal svg size \(width),\(height) font 'sans-serif,12' noenhanced",
            "set output image", "set border 1", "set tics nomirror out", "set xtics scale 0.5",
            "set grid ytics lt 1 lc rgb '#8c959f' lw 0.3",
            "set label '\(title)' at screen \(8 / Double(width)),\(1 - 0.8 * row) "
                + "font 'sans-serif,15'",
        ]
        var x = 8.0
        for (index, name) in names.enumerated() {
            let place = "at screen \(x / Double(width)),\(1 - 2 * row)"
            lines.append("set label '● \(name)' \(place) tc rgb '\(color(index))'")
            x += 28 + 7 * Double(name.count)
        }
        return lines
    }
}
