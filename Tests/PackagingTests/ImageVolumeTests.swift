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

    @Test func aHostWithBothDirectoriesKeepsItsWorkingDirectory() throws {
        try expectInImage(
            """
            unset ETCD_DATA_DIR; up; test -d "$top/var/lib/etcd/default.etcd/member/wal"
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

    @Test(arguments: ["", "/var/lib/etcd"]) func aFileWithoutADataDirUsesTheVolume(place: String)
        throws
    {
        try expectInImage(
            """
            echo 'name: default' >"$top\(place)/kvd.yml"
            up --config-file "$top\(place)/kvd.yml"; test -d "$top/var/lib/kvd/member"
            """)
    }

    @Test func aLoneMemberTakesNoRaftMessageFromElsewhere() throws {
        try expectInImage(
            """
            export ETCD_LISTEN_PEER_URLS=$(grep -oP 'ETCD_LISTEN_PEER_URLS=\\K\\S+' "$file")
            ip address add 10.0.0.9/32 dev lo; up
            id=$(curl -si 10.0.0.9:2380/members | grep -ioP 'cluster-id: \\K\\w+')
            as=(-H "X-Etcd-Cluster-ID: $id" -HX-{Server,Min-Cluster}-Version:2.3.0)
            isRefused() { curl -s $1:2380/raft "${as[@]}" -d x | grep 'no peers'; }
            isRefused 10.0.0.9; if isRefused 127.0.0.1; then false; fi
            etcdctl member add second --learner --peer-urls http://10.0.0.9:2390
            if isRefused 10.0.0.9; then false; fi
            """)
    }
}
