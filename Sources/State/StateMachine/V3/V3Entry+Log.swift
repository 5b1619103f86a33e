internal import ProtoWire
internal import V3Model

extension V3Entry {
    /// The fields of etcd's entries that change neither keys nor users: reads that went through the
    /// log, and announcements of versions and attributes.
    private static let idleFields: Set<Int> = [
        1, 3, headerField, 1013, 1102, 1106, 1107, 1202, 1300, 1301, 1302,
    ]

    /// Returns the first field that no known command has. A later version has written it.
    static func unknownField(in bytes: UnsafeRawBufferPointer) -> Int? {
        var reader = WireReader(bytes)
        while let field = try? reader.nextField(), (try? reader.skip(field)) != nil {
            if !idleFields.contains(field.number) { return field.number }
        }
        return nil
    }
}
