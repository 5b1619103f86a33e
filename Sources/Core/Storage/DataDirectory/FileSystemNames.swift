/// The names that a file system or a volume manager puts into a directory by itself.
package enum FileSystemNames {
    private static let visible = ["lost+found", "System Volume Information", "@eaDir", "#recycle"]

    /// Hidden names include `.snapshot` of file servers, and the `.nfs…` that a removed file has
    /// while it is open.
    package static func contains(_ name: String) -> Bool {
        name.utf8.first == UInt8(ascii: ".") || visible.contains(name)
    }
}
