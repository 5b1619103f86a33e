extension TransportConfiguration {
    /// Returns why a message of this size cannot be received, or nil if it fits into the memory.
    ///
    /// Only a snapshot with v2 keys in etcd's JSON is that long. It takes twice its size: first
    /// with its decoded copy, and then with its keys.
    func memoryRefusal(messageBytes: Int, receivedBytes: Int = 0) -> String? {
        guard messageBytes > bounds.smallPostBytesMax, messageBytes <= bounds.postBytesMax else {
            return nil
        }
        let room = memoryRoomBytes()
        guard 2 * messageBytes - receivedBytes > room else { return nil }
        return """
            the leader's v2 keys do not fit into the memory limit: loading them needs about \
            \(messageBytes >> 19) MB, and \(max(0, room + receivedBytes) >> 20) MB are free. \
            Raise this member's limit, or delete keys
            """
    }
}
