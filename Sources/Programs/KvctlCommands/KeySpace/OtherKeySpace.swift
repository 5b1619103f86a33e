internal import CommandSupport
internal import KVClient

/// A key that the v3 API does not have. It is no error there, and is one for kvctl.
struct KeyNotFound: Error, CustomStringConvertible {
    let key: ByteString

    var description: String { "Key not found (\(key))" }
}

extension ConnectionOptions {
    /// Says so if the other API has this key, or keys below it.
    func hintAtOtherAPI(_ key: String) async {
        guard let client = try? quietClient() else { return }
        let isThere =
            if isV3 {
                await Self.isInV2(key, client)
            } else {
                await V3KeySpace(client.v3).hasAny(ByteString(key))
            }
        guard isThere else { return }
        let (version, name) = (isV3 ? 2 : 3, key.isEmpty || key == "/" ? "keys" : key)
        Console.note("kvctl: the v\(version) API has \(name). Add --api \(version).")
    }

    private static func isInV2(_ key: String, _ client: KVClient) async -> Bool {
        var pages = client.pages(of: key, size: 1).makeAsyncIterator()
        guard let page = try? await pages.next() else { return false }
        return !page.isEmpty || !key.isEmpty && key != "/"
    }
}
