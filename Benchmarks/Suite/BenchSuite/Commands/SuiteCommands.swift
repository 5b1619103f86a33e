import ArgumentParser
import LoadGenerator
import FoundationEssentials

/// Where the suite's results and the page that shows one of them are.
struct ResultOptions: ParsableArguments {
    @Option(help: .init("The repository.", visibility: .hidden))
    var root = "."
    @Flag(help: "Also show the result in docs/performance.md.")
    var publish = false

    private var results: String { "\(root)/Benchmarks/results" }

    /// Creates a folder for a new result: the date and the host, and a number if there is one.
    func newFolder(_ result: SuiteResult) throws(BenchError) -> String {
        let name = "\(results)/\(result.date)-\(result.machine.host)"
        var folder = name
        var number = 2
        while FileManager.default.fileExists(atPath: folder) {
            folder = "\(name)-\(number)"
            number += 1
        }
        try create(folder)
        return folder
    }

    /// Writes the tables and images beside the result, and into the docs if asked to.
    func show(_ result: SuiteResult, in folder: String) throws(BenchError) {
        try result.report(in: folder)
        guard publish else { return }
        let published = "\(results)/published"
        try create(published)
        try result.write(to: published)
        try result.report(in: published)
        let report = SuiteReport(result, images: "../Benchmarks/results/published/")
        try fillPage("suite", with: report.markdown)
        let origin = result.machine.origin(date: result.date, command: result.command)
        if let table = report.inUse { try fillPage("in-use", with: "\(origin)\n\n\(table)") }
        for section in report.sections {
            try fillPage(section.name, with: "\(origin)\n\n\(section.table)")
        }
    }

    /// Replaces a section of the docs' page if asked to.
    func fillPage(_ section: String, with text: String) throws(BenchError) {
        guard publish else { return }
        try PageSection.fill(section, of: "\(root)/docs/performance.md", with: text)
        Console.note("docs/performance.md shows this result in its section \(section)")
    }

    private func create(_ folder: String) throws(BenchError) {
        do {
            try FileManager.default.createDirectory(
                atPath: folder, withIntermediateDirectories: true)
        } catch {
            throw BenchError(
                .badResults(file: folder, reason: "\(error)"), advice: "Check the folder's rights.")
        }
    }
}

struct RunSuite: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "suite",
        abstract: "Measure kvd, etcd and other servers, and draw the results.",
        discussion: """
            KVD_BIN and ETCD_BIN name the programs, KVD_FLAGS and ETCD_FLAGS add flags to them.
            """)
    @Flag(help: "Three minutes instead of 25.")
    var quick = false
    @Flag(help: "Only show that the suite works. The figures are too rough to compare.")
    var smoke = false
    @Option(help: "A further server: a program that takes etcd's flags, and flags for it.")
    var peer: [String] = []
    @OptionGroup var content: ValueOptions
    @OptionGroup var results: ResultOptions

    func run() throws {
        let length = smoke ? ["--smoke"] : quick ? ["--quick"] : []
        let servers = try ServerProgram.chosen(peers: peer)
        let settings = smoke ? SuiteSettings.smoke : quick ? .quick : .full
        var progress = SuiteProgress(
            expectedSeconds: settings.expectedSeconds * servers.count / 2)
        let suite = try Suite(
            servers, settings: settings, command: content.command(length, peers: peer),
            testbed: Testbed(valueKind: content.values)
        ) { progress.show($0) }
        try suite.run()
        progress.end()
        let folder = try results.newFolder(suite.result)
        try suite.write(to: folder)
        try results.show(suite.result, in: folder)
        print(SuiteReport(suite.result, images: "").summary)
        print("\nTables, plots and raw histograms: \(folder)")
    }
}

struct Report: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Draw the tables and plots of an earlier result again.")
    @Argument(help: "A folder that the suite has written.")
    var folder: String
    @OptionGroup var results: ResultOptions

    func run() throws {
        try results.show(SuiteResult(folder: folder), in: folder)
    }
}
