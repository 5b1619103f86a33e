import Foundation
import ProcessSupport
import TestSupport
import TestTraits
import Testing

/// A member that was started in a terminal ends with it.
@Suite(.long) struct TerminalTests {
    /// With TLS, too. Without a terminal, SIGHUP reloads certificates.
    @Test(arguments: [false, true])
    func aClosedTerminalEndsTheMember(hasTLS: Bool) throws {
        let folder = try TemporaryDirectory()
        var setup = try MemberSetup(in: folder)
        let (terminal, name) = try openTerminal()
        let line = open(name, O_RDWR | O_NOCTTY | O_CLOEXEC)
        let input = FileHandle(fileDescriptor: line, closeOnDealloc: true)
        if hasTLS { setup.clientURL = "https://127.0.0.1:\(setup.clientPort)" }
        let log = folder.path("log")
        // A child leads its process group, so `setsid` starts another process.
        let words =
            ["setsid", "--ctty", "--wait", ProcessSupport.executable("kvd").path]
            + setup.arguments() + (hasTLS ? ["--auto-tls"] : [])
        // `nohup` around the tests would make the member ignore SIGHUP.
        let session = try Invocation(["env", "--default-signal=HUP"] + words)
            .start(input: .descriptor(line), output: .file(log))
        let text = { (try? String(contentsOfFile: log, encoding: .utf8)) ?? "" }
        try waitUntil("it leads; its log:\n\(text())") { text().contains("became leader") }
        let members = children(of: session.id)
        defer { for member in members { kill(member, SIGKILL) } }
        #expect(members.count == 1)
        try input.close()
        close(terminal)
        try waitUntil("the end of it; its log:\n\(text())") { !session.isRunning }
    }

    /// Swift does not see the C library's `posix_openpt`, so this makes the kernel's calls.
    private func openTerminal() throws -> (descriptor: Int32, name: String) {
        let (setLock, getNumber): (UInt, UInt) = (0x4004_5431, 0x8004_5430)
        let terminal = open("/dev/ptmx", O_RDWR | O_NOCTTY | O_CLOEXEC)
        var (lock, number): (Int32, Int32) = (0, 0)
        try #require(terminal >= 0)
        try #require(ioctl(terminal, setLock, &lock) == 0)
        try #require(ioctl(terminal, getNumber, &number) == 0)
        return (terminal, "/dev/pts/\(number)")
    }

    private func children(of process: Int32) -> [Int32] {
        let path = "/proc/\(process)/task/\(process)/children"
        let text = (try? String(contentsOfFile: path, encoding: .utf8)) ?? ""
        return text.split(separator: " ").compactMap { Int32($0) }
    }
}
