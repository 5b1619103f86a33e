import Foundation
import Platform
import Synchronization
import TestTraits
import Testing

@testable import V2Store

/// Extreme depths and sizes, and versions that are read while writes go on.
@Suite struct DeepAndSharedTests {
    /// Runs `body` on a thread with a stack of 128 KiB, so that recursion by depth fails.
    private func onSmallStack(_ body: @escaping @Sendable () throws -> Void) throws {
        let done = DispatchSemaphore(value: 0)
        nonisolated(unsafe) var failure: (any Error)?
        let thread = Thread {
            do { try body() } catch { failure = error }
            done.signal()
        }
        thread.stackSize = 128 << 10
        thread.start()
        done.wait()
        if let failure { throw failure }
    }

    /// A call takes at least 16 bytes of stack, so recursion would end at 8,192 names.
    @Test(.long) func aPathOfTwentyThousandNamesNeedsLittleStack() throws {
        try onSmallStack {
            let deep = "/1" + String(repeating: "/d", count: 20_000)
            let store = Store()
            try store.set(deep, "bottom")
            #expect(try store.node(deep).withValue { [UInt8]($0) } == Array("bottom".utf8))
            let kept = store.tree
            _ = try store.watch(deep, 1)
            _ = try store.watch("/1", 2, recursive: true)
            try store.set(deep, "copied all the way", expiration: StoreText.start)
            #expect(store.takeNotifications().count == 2)
            var walk = store.image.walk()
            var depth = 0
            while walk.next() != nil { depth = max(depth, walk.depth) }
            #expect(depth == 20_000)
            let restored = Store(restoring: store.image)
            #expect(restored.expire(upTo: StoreText.start) == 1)
            try store.delete("/1/d", recursive: true)
            #expect(store.hasRemovedContent)
            _ = store.takeRemovedContent()
            #expect(kept.index == 1)
        }
    }

    @Test func removedContentIsHandedOut() throws {
        let store = Store()
        for number in 0..<1_000 { try store.set("/1/big/\(number)", "v") }
        try store.set("/1/small/k", "v")
        try store.delete("/1/small", recursive: true)
        #expect(!store.hasRemovedContent)
        weak var item: Item?
        item = try store.node("/1/big/7").item
        try store.delete("/1/big", recursive: true)
        #expect(store.hasRemovedContent && item != nil)
        func releaseContent() { #expect(!store.takeRemovedContent().isEmpty) }
        // The item lives until the history drops the event that made it.
        releaseContent()
        #expect(item != nil)
        #expect(!store.hasRemovedContent)
    }

    @Test func eventsDoNotKeepTheContentOfDirectories() throws {
        var options = Store.Options()
        options.historyEventsMax = 1
        let store = Store(options: options)
        for number in 0..<100 { try store.set("/1/d/\(number)", "v") }
        weak var item: Item?
        item = try store.node("/1/d/7").item
        let event = try store.delete("/1/d", recursive: true)
        _ = store.takeRemovedContent()
        #expect(item == nil)
        #expect(event.previousNode?.isDirectory == true)
    }

    /// A reader on another thread sees one version, whatever is written meanwhile. The thread
    /// sanitizer checks here that no shared memory is changed.
    @Test func versionsAreReadableDuringWrites() throws {
        var options = Store.Options()
        options.historyEventsMax = 500
        let store = Store(options: options)
        let total = 2_000
        for number in 0..<total { try store.set("/1/\(number % 40)/\(number)", "0") }
        // No later write makes a copy of these directories.
        for path in ["/1/a/k", "/1/b/k"] { try store.set(path, "0") }
        var random = SplitMix64(seed: 1)
        for round in 1...10 {
            let image = store.image
            let before = Self.checksum(image)
            let meanwhile = try Self.checksums(of: image) {
                for _ in 0..<1_000 {
                    Array("/1/a/k/1/b/k".utf8).withUnsafeBytes { paths in
                        store.prefetch([.init(rebasing: paths[..<6]), .init(rebasing: paths[6...])])
                    }
                    let number = random.below(total)
                    try store.set("/1/\(number % 40)/\(number)", "\(round)")
                    if random.chance(percent: 10) {
                        try store.delete("/1/\(number % 40)/\(number)")
                        try store.set("/1/\(number % 40)/\(number)", "\(round)")
                    }
                }
            }
            #expect(meanwhile == [before])
            #expect(before.files == total + 2 && before.events == options.historyEventsMax)
            #expect(before.newest == image.currentIndex)
        }
    }

    /// Reads the image during the writes, and once after them. A task or an ordered flag could
    /// order the reads after the writes, and the sanitizer would then report nothing.
    private static func checksums(of image: StoreImage, during writes: () throws -> Void) rethrows
        -> Set<Checksum>
    {
        let isWriting = Atomic(true)
        nonisolated(unsafe) var sums: Set<Checksum> = []
        let reader = WorkerThread(named: "reader") {
            while isWriting.load(ordering: .relaxed) { sums.insert(checksum(image)) }
            sums.insert(checksum(image))
        }
        do {
            defer {
                isWriting.store(false, ordering: .relaxed)
                reader.join()
            }
            try writes()
        }
        return sums
    }

    private struct Checksum: Hashable {
        var files = 0
        var events = 0
        var newest: UInt64 = 0
        var bytes = 0
    }

    private static func checksum(_ image: StoreImage) -> Checksum {
        var sum = Checksum()
        let history = image.history
        sum.events = (history.oldestIndex...history.lastIndex).count {
            history[$0]?.node.modifiedIndex == $0
        }
        var walk = image.walk()
        while let step = walk.next() {
            guard case .file(let file) = step else { continue }
            sum.files += 1
            sum.newest = max(sum.newest, file.modifiedIndex)
            sum.bytes += file.withValue { $0.reduce(0) { $0 + Int($1) } }
        }
        return sum
    }
}
