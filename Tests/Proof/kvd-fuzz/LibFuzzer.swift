import Fuzzing
import Glibc

#if LIBFUZZER
    import ArgumentParser
#endif

/// LLVM's libFuzzer, which prefers inputs that reach new code. `Scripts/fuzz` links it in with
/// `swift build --sanitize fuzzer -Xswiftc -DLIBFUZZER`.
enum LibFuzzer {
    #if LIBFUZZER
        static let isBuiltIn = true
    #else
        static let isBuiltIn = false
    #endif

    /// The state for libFuzzer's C callbacks. A process has one run, on one thread.
    private struct Session {
        var check: (UnsafeRawBufferPointer) throws -> Void
        var atEnd: () -> Void
        var mutator: FuzzMutator
    }
    nonisolated(unsafe) private static var session: Session?

    static var isRunning: Bool { session != nil }

    /// Runs until libFuzzer reaches its limit or a check fails. Then calls `atEnd` and exits the
    /// process.
    static func run(
        _ words: [String], _ mutator: FuzzMutator, atEnd: @escaping () -> Void,
        _ check: @escaping (UnsafeRawBufferPointer) throws -> Void
    ) {
        session = Session(check: check, atEnd: atEnd, mutator: mutator)
        atexit { LibFuzzer.session?.atEnd() }
        #if LIBFUZZER
            var argc = Int32(words.count + 1)
            var argv = (["kvd-fuzz"] + words).map { strdup($0) }
            argv.append(nil)
            argv.withUnsafeMutableBufferPointer { buffer in
                var base = buffer.baseAddress
                _ = runDriver(&argc, &base, { LibFuzzer.testOneInput($0, $1) })
            }
        #endif
    }

    fileprivate static func testOneInput(_ bytes: UnsafePointer<UInt8>?, _ count: Int) -> Int32 {
        do {
            try session?.check(UnsafeRawBufferPointer(start: bytes, count: count))
        } catch {
            print("\(error)")
            fflush(nil)
            // libFuzzer has no other way to stop.
            _exit(1)
        }
        return 0
    }

    /// Uses libFuzzer for half of the mutations and `FuzzMutator` for the rest. `FuzzMutator`
    /// repairs checksums in both cases.
    fileprivate static func mutate(
        _ bytes: UnsafeMutablePointer<UInt8>, _ count: Int, _ capacity: Int, _ draw: UInt32,
        _ libFuzzerMutate: (UnsafeMutablePointer<UInt8>, Int, Int) -> Int
    ) -> Int {
        let usesLibFuzzer = draw & 1 == 0
        let kept = usesLibFuzzer ? libFuzzerMutate(bytes, count, capacity) : count
        var input = Array(UnsafeBufferPointer(start: bytes, count: kept))
        if usesLibFuzzer {
            session?.mutator.finish(&input)
        } else {
            session?.mutator.mutate(&input)
        }
        let size = min(input.count, capacity)
        for index in 0..<size { bytes[index] = input[index] }
        return size
    }
}

#if LIBFUZZER
    private typealias InputCallback = @convention(c) (UnsafePointer<UInt8>?, Int) -> Int32

    @_silgen_name("LLVMFuzzerRunDriver")
    private func runDriver(
        _ argc: UnsafeMutablePointer<Int32>,
        _ argv: UnsafeMutablePointer<UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>?>,
        _ testOneInput: InputCallback
    ) -> Int32

    @_silgen_name("LLVMFuzzerMutate")
    private func libFuzzerMutate(
        _ bytes: UnsafeMutablePointer<UInt8>, _ count: Int, _ capacity: Int
    ) -> Int

    @_cdecl("LLVMFuzzerCustomMutator")
    public func customMutator(
        _ bytes: UnsafeMutablePointer<UInt8>, _ count: Int, _ capacity: Int, _ draw: UInt32
    ) -> Int {
        LibFuzzer.mutate(bytes, count, capacity, draw) { libFuzzerMutate($0, $1, $2) }
    }

    /// The executable uses libFuzzer's `main`, which calls this function first.
    @_cdecl("LLVMFuzzerInitialize")
    public func initialize(
        _ argc: UnsafeMutablePointer<Int32>,
        _ argv: UnsafeMutablePointer<UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>?>
    ) -> Int32 {
        if LibFuzzer.isRunning { return 0 }
        KvdFuzz.main()
        exit(0)
    }

    /// libFuzzer's `main` requires this symbol.
    @_cdecl("LLVMFuzzerTestOneInput")
    public func testOneInput(_ bytes: UnsafePointer<UInt8>?, _ count: Int) -> Int32 {
        LibFuzzer.testOneInput(bytes, count)
    }
#endif
