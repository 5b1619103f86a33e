extension String {
    /// The text with the password of each URL replaced by `***`, for the log.
    var withoutPassword: String {
        var result = ""
        var rest = self[...]
        while let slashes = rest.firstRange(of: "://") {
            result += rest[..<slashes.upperBound]
            rest = rest[slashes.upperBound...]
            let authority = rest.prefix { !"/?#".contains($0) }
            guard let at = authority.lastIndex(of: "@"),
                let colon = authority[..<at].firstIndex(of: ":")
            else { continue }
            result += rest[...colon] + "***"
            rest = rest[at...]
        }
        return result + rest
    }

    /// As `withoutPassword` for one URL, which may lack a scheme or be malformed.
    var withoutPasswordOfURL: String {
        let start = firstRange(of: "://")?.upperBound ?? startIndex
        guard let at = self[start...].lastIndex(of: "@"),
            let colon = self[start..<at].firstIndex(of: ":")
        else { return self }
        return self[...colon] + "***" + self[at...]
    }
}
