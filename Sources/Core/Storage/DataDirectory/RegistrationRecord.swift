public import StorageIO

/// The registration at a discovery service that this data dir has begun, in `member/discovery`.
///
/// It lets a member resume an interrupted join. The file is durable before the registration, and is
/// removed when the log has its first entries. So while it exists, this member has not voted yet.
extension DataDirectory {
    private var registrationRecordPath: String { "\(memberPath)/discovery" }

    /// Returns the saved text, or nil.
    public func registrationRecord() throws(StorageError) -> String? {
        guard try storage.kind(of: registrationRecordPath) != nil else { return nil }
        let bytes = try storage.open(registrationRecordPath, for: .reading).readAll()
        return String(decoding: bytes, as: UTF8.self)
    }

    /// Saves the text, durably. A crash can leave a damaged text, which matches no registration.
    public func leaveRegistrationRecord(_ text: String) throws(StorageError) {
        let file = try storage.open(registrationRecordPath, for: .replacing)
        try file.write(Array(text.utf8), at: 0)
        try file.sync()
        try storage.syncDirectory(memberPath)
    }

    public func removeRegistrationRecord() throws(StorageError) {
        guard try storage.kind(of: registrationRecordPath) != nil else { return }
        try storage.remove(registrationRecordPath)
        try storage.syncDirectory(memberPath)
    }
}
