import Foundation
import TestSupport
import Testing

private func shell(_ line: String) -> Invocation { Invocation(["sh", "-c", line]) }

/// Whether the process ends within a minute. An orphan stays a zombie if there is no init.
private func ends(_ id: Substring) -> Bool {
    (0..<6000).contains { _ in
        let status = try? String(contentsOfFile: "/proc/\(id)/stat", encoding: .utf8)
        if status?.contains(") Z ") ?? true { return true }
        usleep(10_000)
        return false
    }
}

@Suite struct InvocationTests {
    @Test func outputAndErrorsKeepTheirOrder() throws {
        let outcome = try shell("echo 1; echo 2 >&2; echo 3; exit 7").run()
        #expect(outcome.status == 7 && outcome.output == "1\n2\n3\n" && outcome.errors.isEmpty)
    }

    @Test func errorsBeyondAPipesBufferDoNotBlockTheOutput() throws {
        let line = "head -c 300000 /dev/zero >&2; head -c 200000 /dev/zero"
        let outcome = try shell(line).run(separatingErrors: true)
        #expect(outcome.outputBytes.count == 200_000 && outcome.errors.utf8.count == 300_000)
    }

    @Test func aSignalGivesTheStatusOfAShell() throws {
        #expect(try shell("kill -9 $$").run().status == 137)
    }

    @Test func aFailureCarriesStatusAndOutput() {
        let error = #expect(throws: ProcessError.self) {
            try shell("echo why >&2; exit 3").output()
        }
        #expect(error?.code == .failed(status: 3) && error?.output == "why\n")
        #expect(!shell("exit 3").succeeds() && shell("exit 0").succeeds())
    }

    @Test(arguments: [
        Invocation(["/no/such/program"]), Invocation(["true"], in: "/no/such/directory"),
    ])
    func aMissingFileIsAnErrorOfTheStart(_ invocation: Invocation) {
        let error = #expect(throws: ProcessError.self) { try invocation.run() }
        #expect(error?.code == .notStarted(errno: ENOENT))
    }

    @Test(arguments: ["exec sleep 600", "exec sleep 600 >&- 2>&-", "sleep 600 &"])
    func theDeadlineEndsTheWait(_ line: String) {
        let limit = Duration.milliseconds(100)
        let error = #expect(throws: ProcessError.self) { try shell(line).run(within: limit) }
        #expect(error?.code == .timedOut(limit))
    }

    @Test func endlessOutputKillsTheProcessGroup() throws {
        var endless = shell("sleep 600 & echo $!; exec yes")
        endless.outputBytesMax = 1000
        let error = try #require(throws: ProcessError.self) { try endless.run() }
        #expect(error.code == .outputTooLong(bytesMax: 1000))
        #expect(ends(error.output.prefix(while: \.isNumber)))
    }

    @Test func theEnvironmentAndTheDirectoryAreTheGivenOnes() throws {
        let words = ["sh", "-c", "echo $A$HOME; pwd"]
        #expect(try Invocation(words, environment: ["A": "b"], in: "/").output() == "b\n/\n")
    }

    @Test func aChildInheritsNoDescriptorAndNoBlockedSignal() throws {
        let inheritable = fcntl(STDERR_FILENO, F_DUPFD, 100)
        defer { close(inheritable) }
        try #require(inheritable >= 100)
        #expect(shell("test ! -e /proc/$$/fd/\(inheritable)").succeeds())

        var (blocked, before) = (sigset_t(), sigset_t())
        sigemptyset(&blocked)
        sigaddset(&blocked, SIGTERM)
        pthread_sigmask(SIG_BLOCK, &blocked, &before)
        defer { pthread_sigmask(SIG_SETMASK, &before, nil) }
        let mask = try Invocation(["grep", "SigBlk", "/proc/self/status"]).output()
        #expect(mask == "SigBlk:\t0000000000000000\n")
    }
}

@Suite struct ChildProcessTests {
    @Test func outputIsAppendedToAFile() throws {
        let directory = try TemporaryDirectory()
        let path = "\(directory.path)/log"
        for _ in 0..<2 {
            let child = try shell("echo a; echo b >&2").start(output: .file(path))
            #expect(child.wait(atMost: .seconds(60)) == .exited(0))
        }
        #expect(try String(contentsOfFile: path, encoding: .utf8) == "a\nb\na\nb\n")
    }

    @Test func stopKillsAProgramThatIgnoresSIGTERM() throws {
        let pipe = Pipe()
        let child = try shell("trap '' TERM; echo; exec sleep 600")
            .start(output: .descriptor(pipe.fileHandleForWriting.fileDescriptor))
        try pipe.fileHandleForWriting.close()
        #expect(pipe.fileHandleForReading.availableData.count == 1 && child.isRunning)
        child.stop(grace: .milliseconds(20))
        #expect(child.status == .killed(signal: SIGKILL))
    }

    @Test func aReleasedChildIsKilled() throws {
        let id = try Invocation(["sleep", "600"]).start().id
        #expect(ends("\(id)"))
    }
}
