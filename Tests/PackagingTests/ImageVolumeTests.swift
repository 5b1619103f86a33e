import Testing

/// The image continues the volumes of etcd's images and of kvd's earlier one.
@Suite(.serialized, .enabled(if: ScriptedHost.isAvailable, "needs user namespaces"))
struct ImageVolumeTests {
    /// Follows the Dockerfile's working directory and variable below a folder.
    private func expectInImage(_ script: String) throws {
        try ScriptedHost.expect(
            """
            mkdir -p var/lib/{etcd,kvd}; file=$project/Packaging/Dockerfile
            export ETCD_DATA_DIR=$top$(grep -oP 'ETCD_DATA_DIR=\\K\\S+' "$file")
            cd "$top$(sed -n 's/^WORKDIR //p' "$file")"
            \(script)
            """)
    }

    @Test(arguments: [
        ("var/lib/etcd/default.etcd", ""), ("default.etcd", ""), ("var/lib/kvd", ""),
        ("var/lib/etcd/data", "--data-dir data"), ("data", "--data-dir data"),
    ])
    func theDataAreFound(place: String, flags: String) throws {
        try expectInImage(
            """
            up --data-dir "$top/\(place)"; etcdctl put k v; down
            up \(flags); has k v
            """)
    }

    @Test func aNewMemberUsesTheMountedVolume() throws {
        try expectInImage(
            """
            up; down; rm -r "$top/var/lib/kvd/member"
            mount -t tmpfs none "$top/var/lib/etcd"; cd "$PWD"
            up; test -d "$top/var/lib/etcd/default.etcd/member/wal"
            """)
    }

    @Test func twoVolumesWithDataAreReported() throws {
        try expectInImage(
            """
            up; etcdctl put k own; down; up --data-dir "$top/var/lib/etcd/default.etcd"; down
            up; has k own; grep 'default.etcd IS NOT SERVED' "$top/log"
            """)
    }

    @Test func dataAtTheTopOfEtcdsVolumeEndTheStart() throws {
        try expectInImage(
            """
            up --data-dir "$top/var/lib/etcd"; down; refused 'holds the data of one' kvd
            """)
    }

    @Test(arguments: ["etcd-data", "var/lib/etcd"])
    func relativePathsOfTheEarlierImageContinue(volume: String) throws {
        try expectInImage(
            """
            export ETCD_DATA_DIR=$top/\(volume)
            up --wal-dir "$top/wal"; etcdctl put k v; down
            up --wal-dir wal; has k v
            """)
    }

    @Test func relativePathsBeginAtTheRootWithoutEtcdsVolume() throws {
        try expectInImage(
            """
            echo 'data-dir: data' >"$top/kvd.yml"
            up --config-file kvd.yml; test -d "$top/data/member"
            """)
    }
}
