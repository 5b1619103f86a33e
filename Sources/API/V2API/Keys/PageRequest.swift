/// Parameters of a GET for large directories: pages, keys without values, and counts.
///
///     GET /v2/keys/jobs?limit=100
///     {"action":"get","node":{"key":"/jobs","dir":true,"nodes":[…]},
///      "next":"after=/jobs/99&version=7"}
///     GET /v2/keys/jobs?limit=100&after=/jobs/99&version=7
///
/// `next` is present while there are more pages. Added to the query, it asks for the next one. All
/// pages show the version of the first one, whatever is written meanwhile. A directory comes before
/// its content. An etcd ignores these parameters.
struct PageRequest {
    /// The most nodes in an answer. Directories on the way to them do not count.
    var limit = Int.max
    /// The page begins after this key of the client's; empty for the first page.
    var after = UnsafeRawBufferPointer(start: nil, count: 0)
    /// The store's index of the first page; 0 for the current state.
    var version: UInt64 = 0
    /// Leave the values out.
    var keysOnly = false
    /// Answer with the number of nodes instead.
    var isCount = false

    /// Returns a fault if the parameters contradict each other.
    func fault(wait: Bool) -> String? {
        if wait {
            return "\"limit\", \"after\", \"version\", \"keysOnly\" and \"count\" cannot be "
                + "used with \"wait\""
        }
        if isCount, limit != .max || !after.isEmpty {
            return "\"count\" cannot be used with \"limit\" or \"after\""
        }
        return nil
    }

    /// Returns `after` relative to the directory that is read, or nil if it is elsewhere.
    ///
    /// - Parameter directory: the client's key; empty for the root.
    func relativeAfter(in directory: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer? {
        if after.isEmpty { return after }
        guard after.starts(with: directory) else { return nil }
        return UnsafeRawBufferPointer(rebasing: after[directory.count...])
    }
}
