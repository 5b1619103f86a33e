/// Returns the directory part of a path. Does not look at the disk.
package func parentPath(of path: String) -> String {
    guard let slash = path.utf8.lastIndex(of: 0x2f) else { return "." }
    return slash == path.startIndex ? "/" : String(path[..<slash])
}
