import Platform
import Testing

@Suite struct ControlGroupTests {
    private static let version2 = [
        "/proc/self/cgroup": "0::/a/b:c\n",
        "/proc/self/mountinfo": """
        21 1 254:0 / / rw shared:1 - ext4 /dev/vda rw
        36 21 0:32 / /c\\040g rw shared:4 - cgroup2 cgroup2 rw,nsdelegate
        """,
        "/c g/a/memory.max": "3000\n", "/c g/a/memory.high": "max\n",
        "/c g/a/b:c/memory.max": "5000\n", "/c g/a/cpu.max": "150000 100000\n",
        "/c g/a/b:c/cpu.max": "max 100000\n",
    ]

    /// A container without a namespace for cgroups, on a machine that has both versions.
    private static let version1 = [
        "/proc/self/cgroup": "5:cpuset:/x\n4:memory:/pod/one\n3:cpu,cpuacct:/pod/one\n0::/\n",
        "/proc/self/mountinfo": """
        35 21 0:31 / /g/cpuset rw - cgroup cgroup rw,cpuset
        36 21 0:32 /pod/one /g/memory rw - cgroup cgroup rw,memory
        37 21 0:33 /pod /g/cpu rw - cgroup cgroup rw,cpu,cpuacct
        38 21 0:32 /pod/on /other rw - cgroup cgroup rw,memory
        39 21 0:34 / /g/unified rw - cgroup2 cgroup2 rw
        """,
        "/g/memory/memory.limit_in_bytes": "9223372036854771712\n",
        "/g/memory/memory.stat": "rss 7\nhierarchical_memory_limit 4096\n",
        "/other/memory.limit_in_bytes": "1\n",
        "/g/cpu/one/cpu.cfs_quota_us": "-1\n", "/g/cpu/one/cpu.cfs_period_us": "100000\n",
        "/g/cpu/cpu.cfs_quota_us": "200000\n", "/g/cpu/cpu.cfs_period_us": "50000\n",
    ]

    @Test func theTightestLimitOfVersion2Counts() {
        var files = Self.version2
        let group = ControlGroup { files[$0] }
        #expect(group.memoryLimit() == 3000 && group.processorQuota() == 1.5)
        files["/c g/a/b:c/memory.high"] = "2000\n"
        #expect(group.memoryLimit() == 2000)
        files["/proc/self/cgroup"] = "0::/../a\n"
        files["/c g/memory.max"] = "1\n"
        #expect(ControlGroup { files[$0] }.memoryLimit() == nil, "the group is outside the mount")
    }

    @Test func version1TellsOfGroupsThatAreNotMounted() {
        var files = Self.version1
        let group = ControlGroup { files[$0] }
        #expect(group.memoryLimit() == 4096 && group.processorQuota() == 4)
        files["/g/memory/memory.stat"] = nil
        #expect(group.memoryLimit() == nil)
    }

    @Test(arguments: [version1, version2])
    func damagedFilesGiveNoLimitOrAPositiveOne(files: [String: String]) {
        var random = SplitMix64(seed: 1)
        for _ in 0..<300 {
            let group = ControlGroup { path in
                guard var bytes = files[path].map({ Array($0.utf8) }) else { return nil }
                bytes[random.below(bytes.count)] = random.pick(Array(" \n:/\\-0".utf8) + [0xFF])
                return String(decoding: bytes.dropLast(random.below(3)), as: UTF8.self)
            }
            #expect(group.memoryLimit() ?? 1 > 0 && group.processorQuota() ?? 1 > 0)
        }
    }

    @Test func processorsFollowAffinityAndQuota() {
        let quotas = [nil, 0.2, 1.9, 3, 1e30]
        #expect(quotas.map { Processors.count(allowed: 8, quota: $0) } == [8, 1, 1, 3, 8])
    }
}
