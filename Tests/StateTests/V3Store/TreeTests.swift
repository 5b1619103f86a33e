import Models
import Platform
import Testing
import V3Model

@testable import V3Store

private struct Item: TreeElement, Equatable {
    let key: [UInt8]

    func withKey<R>(_ body: (UnsafeRawBufferPointer) -> R) -> R { key.withKey(body) }
}

extension TreeNode {
    var nodesCount: Int { isLeaf ? 1 : (0..<count).reduce(1) { $0 + children[$1].nodesCount } }
}

@Suite struct TreeTests {
    /// The tree grows to four levels and shrinks to nothing, while old versions stay as they were.
    @Test(arguments: [1, 2] as [UInt64])
    func aTreeAgreesWithASet(seed: UInt64) throws {
        var requests = RandomV3Requests(random: SplitMix64(seed: seed), keysCount: 30_000)
        var (tree, set) = (Tree<Item>(), Set<[UInt8]>())
        var versions: [(Tree<Item>, Set<[UInt8]>)] = []
        var order: [[UInt8]] = []
        for step in 0..<18_000 {
            let key = requests.key()
            let isNew = set.insert(key).inserted
            if isNew { order.append(key) }
            if (tree.insert(Item(key: key)) == nil) != isNew { Issue.record("insert \(key)") }
            if step % 9000 == 700 { versions.append((tree, set)) }
        }
        if seed == 2 { order.sort { ByteOrder.compare($0, $1) < 0 } }
        for (step, key) in order.enumerated() {
            if key.withKey({ tree.remove($0) })?.key != set.remove(key) { Issue.record("\(key)") }
            if step % 6000 == 5999 { versions.append((tree, set)) }
        }
        #expect(tree.count == 0 && tree.root.nodesCount == 1)
        for (tree, set) in versions {
            let sorted = set.sorted { ByteOrder.compare($0, $1) < 0 }
            try #require(tree.brokenInvariant == nil)
            try #require(TreeCursor(tree, within: .all).map(\.key) == sorted)
            #expect(sorted.allSatisfy { $0.withKey(tree.find) != nil })
            for _ in 0..<6 {
                let range = requests.keyRange()
                let (bounds, expected) = (Bounds(range), sorted.filter { range.contains($0) })
                #expect(tree.count(within: bounds, before: .max) { _ in false } == expected.count)
                let last = TreeCursor(tree, within: bounds, isDescending: true).prefix(50)
                #expect(last.map(\.key) == expected.suffix(50).reversed())
            }
        }
    }

    /// Neighbours differ in the head, in any word of the tail, behind it, or only in their length.
    @Test func keysThatDifferAtAnyDepthAreFound() throws {
        var random = SplitMix64(seed: 3)
        var (tree, keys) = (Tree<Item>(), [[UInt8]]())
        while keys.count < 3000 {
            var key = [UInt8](repeating: 0, count: Int(random.between(1, 60)))
            for _ in 0..<2 {
                key[Int(random.next() % UInt64(key.count))] = random.pick([0, 1, 255])
            }
            if tree.insert(Item(key: key)) == nil { keys.append(key) }
        }
        let whole = tree
        for key in keys.prefix(2500) { #expect(key.withKey { tree.remove($0) }?.key == key) }
        for (tree, expected) in [(whole, keys), (tree, Array(keys.suffix(500)))] {
            try #require(tree.brokenInvariant == nil)
            #expect(keys.filter { $0.withKey(tree.find) != nil } == expected)
            let guessed = zip(keys, tree.prefetch(keys) { _ in }).compactMap { key, path in
                key.withKey { tree.element(at: path, ifOf: $0)?.key }
            }
            #expect(guessed == expected)
        }
    }

    @Test func theWalkFindsAMisplacedKeyAndAWrongCensus() {
        var tree = Tree<Item>()
        for number in 100..<200 { tree.insert(Item(key: bytes("key\(number)"))) }
        #expect(tree.brokenInvariant == nil)
        tree.root.censuses[0].count += 1
        tree.root.censuses[1].count -= 1
        #expect(tree.brokenInvariant == "a census covers its subtree")
        tree.root.censuses[0].count -= 1
        tree.root.censuses[1].count += 1
        tree.root.children[0].elements[0] = Item(key: bytes("key999"))
        #expect(tree.brokenInvariant?.hasPrefix("keys are in order") == true)
    }

    @Test func keysInTheirOrderFillTheNodes() {
        var tree = Tree<Item>()
        for number in 10_000..<17_000 { tree.insert(Item(key: bytes("key\(number)"))) }
        #expect(tree.root.nodesCount < 7000 / 13)
    }

    @Test(arguments: Array(1...20) as [UInt64])
    func aRangeSetIsTheUnionOfItsRanges(seed: UInt64) {
        var requests = RandomV3Requests(random: SplitMix64(seed: seed), keysCount: 200)
        var (set, ranges) = (RangeSet(), [KeyRange]())
        for _ in 0..<12 {
            let range = requests.oneIn(2) ? requests.keyRange() : KeyRange(key: requests.key())
            if range == .all { continue }
            set.insert(range)
            ranges.append(range)
            for key in [range.key, range.end, requests.key(), requests.key()] {
                #expect(set.contains(key) == ranges.contains { $0.contains(key) })
            }
        }
    }
}
