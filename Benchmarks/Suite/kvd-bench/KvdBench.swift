import BenchSuite

/// `kvd-bench`: loads a server by etcd's v2 or v3 API, and compares servers.
@main
enum KvdBench {
    static func main() { BenchSuite.main() }
}
