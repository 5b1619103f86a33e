import Testing
import V3Model

@testable import V3Store

@Suite struct GroupSearchTests {
    @Test func keysWithEqualHeadsGetTheirOwnPaths() throws {
        let keys = (0..<3000).map { Array("/pods/space-\($0 % 40)/deployment-\($0)".utf8) }
        let store = RevisionStore()
        for key in keys { _ = try store.apply(.put(PutRequest(key: key))) }
        let tree = store.view.space.tree
        let sought = keys + keys.map { $0 + [0] } + [[], [255]]
        let found = zip(sought, tree.prefetch(sought) { _ in }).filter { key, path in
            key.withKey { tree.element(at: path, ifOf: $0) != nil }
        }
        #expect(found.map(\.0) == keys)
    }
}
