import Foundation
import ProcessSupport
import TestSupport
import Testing

@testable import ServerSettings

/// Programs, scripts and boards made for a released version find what they look for.
///
/// `Fixtures/kvd/73b9b07.txt` lists what that version had, a name a line behind its kind. The list
/// of a later commit has what it added.
@Suite struct PromiseTests {
    private static let root = ProcessSupport.packageFolder

    private static func promised(_ kind: String) throws -> [String] {
        let lists = try ReleasedDataDirTests.commits.map {
            try String(contentsOf: root.appending(path: "Fixtures/kvd/\($0).txt"), encoding: .utf8)
        }
        let names = lists.flatMap { $0.split(separator: "\n") }
            .filter { $0.hasPrefix("\(kind) ") }.map { String($0.dropFirst(kind.count + 1)) }
        try #require(!names.isEmpty, "no \(kind) in Fixtures/kvd")
        return names
    }

    @Test func flagsAreAccepted() throws {
        #expect(try Self.promised("flag").filter { FlagTable.flag($0) == nil } == [])
    }

    /// `OpenAPITests` holds the server against this document.
    @Test func routesAreDocumented() throws {
        let file = Self.root.appending(path: "Fixtures/openapi/client-api.json")
        let json = try JSONSerialization.jsonObject(with: Data(contentsOf: file))
        let paths = (json as? [String: Any])?["paths"] as? [String: [String: Any]] ?? [:]
        let routes = paths.flatMap { path, methods in methods.keys.map { "\($0) \(path)" } }
        #expect(Set(try Self.promised("route")).subtracting(routes) == [])
    }

    /// gRPC and the gateway share their methods, and the gateway answers 501 if one is missing.
    @Test func callsOfV3AreServed() throws {
        let cluster = try KvdCluster(size: 1)
        try cluster.startAll()
        try cluster.waitReady()
        for path in try Self.promised("call") {
            let answer = try cluster.client(0).json("POST", path, "no JSON")
            #expect(answer.status == 400, "\(path): \(answer.text)")
        }
    }

    /// A line has the words of a command, and then its options.
    @Test func commandsHaveTheirOptions() throws {
        // Several releases have added options to one command.
        var options: [[String]: Set<String>] = [:]
        for line in try Self.promised("command") {
            let words = line.split(separator: " ").map(String.init)
            let command = Array(words.prefix { !$0.hasPrefix("-") })
            options[command, default: []].formUnion(words.dropFirst(command.count))
        }
        for (command, promised) in options {
            let program = ProcessSupport.executable(command[0]).path
            let help = try Invocation([program] + command.dropFirst() + ["--help-hidden"]).output()
            let known = Set(help.matches(of: /--[\w-]+/).map { String($0.0) })
            #expect(help.contains("USAGE: \(command.joined(separator: " "))"), "\(command)")
            #expect(promised.subtracting(known) == [], "\(command)")
        }
    }

    /// The variables of the server follow from its flags.
    @Test func variablesOfKvctlAreInItsManual() throws {
        let manual = try Invocation([ProcessSupport.executable("kvctl").path, "manual"]).output()
        #expect(try Self.promised("variable").filter { !manual.contains($0) } == [])
    }

    @Test func membersHaveTheFigures() throws {
        #expect(Set(try Self.promised("figure")).subtracting(try MemberFigures.ofCluster()) == [])
    }

    @Test func scriptsAndProductsKeepTheirNames() throws {
        for script in try Self.promised("script") {
            let path = Self.root.appending(path: "Scripts/\(script)").path
            #expect(FileManager.default.isExecutableFile(atPath: path), "Scripts/\(script)")
        }
        let manifest = try String(
            contentsOf: Self.root.appending(path: "Package.swift"), encoding: .utf8)
        for product in try Self.promised("product") {
            #expect(manifest.contains(product), "\(product) in Package.swift")
        }
    }
}
