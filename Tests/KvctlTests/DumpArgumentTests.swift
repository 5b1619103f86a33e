import ProcessSupport
import TestSupport
import Testing

/// All commands of `kvd-dump` take their source and their target in one way.
@Suite struct DumpArgumentTests {
    @Test func everySpellingNamesTheSameFiles() throws {
        let cluster = try KvdCluster(size: 1).started()
        for key in ["app/a", "other", "next"] {
            _ = try cluster.client(0).request("PUT", "/v2/keys/\(key)", form: "value=1")
        }
        func dump(_ line: String) throws -> Invocation.Outcome {
            let words = line.replacing("@", with: cluster.folder.path("") + "/").split(
                separator: " ")
            return try Invocation(built: "kvd-dump", words.map(String.init)).run()
        }
        let members = "--initial-cluster default=http://127.0.0.1:1"
        for line in [
            "backup @m1.etcd --to @a", "backup --data-dir @m1.etcd --to @b",
            "restore @a --to @c \(members)", "restore --from @b --to @d \(members)",
            "export @m1.etcd --to @e", "export --data-dir @m1.etcd --to-etcd @f",
            "verify --data-dir @c",
        ] { #expect(try dump(line).status == 0, "\(line)") }
        for line in ["stat", "backup @m1.etcd", "backup @g --data-dir @m1.etcd --to @h"] {
            #expect(try dump(line).status == 2, "\(line)")
        }
        for path in ["/app", "app/", "/1/app"] {
            let listing = try dump("store @c --path \(path)").output
            #expect(listing.contains("/1/app/a ") && !listing.contains("other"), "\(path)")
        }
    }
}
