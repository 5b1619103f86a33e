internal import ProtoWire

/// Measures, writes, reads or lists the fields that a message passes to it.
///
/// It is one concrete type for all four tasks, so no generic code runs for each field. To read, the
/// message describes itself once for each field on the wire, and only the matching field acts.
package struct FieldCoder {
    private enum Task { case measure, write, read, list }

    private let task: Task
    private var size = 0
    private var writer = WireWriter(UnsafeMutableRawBufferPointer(start: nil, count: 0))
    private var reader = WireReader(UnsafeRawBufferPointer(start: nil, count: 0))
    /// The field whose tag was read last. Its number is 0 once its value was read.
    private var pending = WireReader.Field(number: 0, wireType: 0)
    private var limits = DecodingLimits(partsLeft: 0)
    private var failure: MessageError?
    /// An array here would give every coder a reference to count.
    private var listed: UnsafeMutablePointer<[MessageSchema.Field]>?

    private init(_ task: Task) { self.task = task }

    // MARK: - Tasks

    static func measure(_ message: some WireMessage) -> Int {
        var (coder, message) = (FieldCoder(.measure), message)
        message.describe(to: &coder)
        return coder.size
    }

    static func write(_ message: some WireMessage, to writer: inout WireWriter) {
        var (coder, message) = (FieldCoder(.write), message)
        coder.writer = writer
        message.describe(to: &coder)
        writer = coder.writer
    }

    static func read(
        _ bytes: UnsafeRawBufferPointer, into message: inout some WireMessage,
        limits: inout DecodingLimits
    ) throws(MessageError) {
        var coder = FieldCoder(.read)
        (coder.reader, coder.limits) = (WireReader(bytes), limits)
        do throws(WireError) {
            while coder.failure == nil, let field = try coder.reader.nextField() {
                coder.pending = field
                message.describe(to: &coder)
                if coder.pending.number != 0 { try coder.reader.skip(field) }
            }
        } catch {
            throw .malformed(error)
        }
        if let failure = coder.failure { throw failure }
        limits = coder.limits
    }

    static func schema(of message: some WireMessage) -> MessageSchema {
        var (coder, message) = (FieldCoder(.list), message)
        var fields: [MessageSchema.Field] = []
        withUnsafeMutablePointer(to: &fields) { fields in
            coder.listed = fields
            message.describe(to: &coder)
        }
        return MessageSchema(fields: fields)
    }

    // MARK: - Fields

    @inline(__always)
    package mutating func field<Value: WireValue>(
        _ number: Int, _ name: StaticString, _ value: inout Value
    ) {
        switch task {
        case .read: if number == pending.number { value.merge(from: &self) }
        case .measure, .write: if !value.isOmitted { value.add(to: &self, number: number) }
        case .list: list(number, name, Value.kind, .single)
        }
    }

    /// Passes a field that is written whenever it is there, even if it is empty.
    @inline(__always)
    package mutating func field<Value: WireValue>(
        _ number: Int, _ name: StaticString, optional value: inout Value?
    ) {
        switch task {
        case .read:
            guard number == pending.number else { return }
            if value == nil { value = Value.read(from: &self) } else { value?.merge(from: &self) }
        case .measure, .write: value?.add(to: &self, number: number)
        case .list: list(number, name, Value.kind, .single)
        }
    }

    @inline(__always)
    package mutating func field<Value: WireValue>(
        _ number: Int, _ name: StaticString, repeated values: inout [Value]
    ) {
        switch task {
        case .read: if number == pending.number { append(to: &values) }
        case .measure, .write: for value in values { value.add(to: &self, number: number) }
        case .list: list(number, name, Value.kind, .repeated)
        }
    }

    /// Passes a member of a `oneof`.
    ///
    /// - Parameters:
    ///   - make: returns the choice that has this value.
    ///   - match: returns the value if the choice is this member.
    @inline(__always)
    package mutating func field<Choice, Value: WireValue>(
        _ number: Int, _ name: StaticString, choice: inout Choice, _ make: (Value) -> Choice,
        _ match: (Choice) -> Value?
    ) {
        switch task {
        case .read:
            guard number == pending.number else { return }
            if match(choice) != nil { return merge(into: &choice, make, match) }
            if let read = Value.read(from: &self) { choice = make(read) }
        case .measure, .write: match(choice)?.add(to: &self, number: number)
        case .list: list(number, name, Value.kind, .choice)
        }
    }

    @inline(never)
    private mutating func merge<Choice, Value: WireValue>(
        into choice: inout Choice, _ make: (Value) -> Choice, _ match: (Choice) -> Value?
    ) {
        guard var earlier = match(choice) else { return }
        // A second reference would make each part copy the lists of all parts before it.
        if let empty = Value.emptyMessage { choice = make(empty) }
        earlier.merge(from: &self)
        choice = make(earlier)
    }

    private mutating func list(
        _ number: Int, _ name: StaticString, _ kind: MessageSchema.Kind,
        _ occurrence: MessageSchema.Occurrence
    ) {
        listed?.pointee.append(
            .init(number: number, name: "\(name)", kind: kind, occurrence: occurrence))
    }

    private mutating func append<Value: WireValue>(to values: inout [Value]) {
        guard Value.isVarint, pending.wireType == 2 else { return appendOne(to: &values) }
        // The numbers are packed, so each is read as if it had a tag.
        let each = WireReader.Field(number: pending.number, wireType: 0)
        guard let packed = readBytes() else { return }
        let outer = exchange(&reader, with: WireReader(packed))
        while failure == nil, !reader.isAtEnd {
            pending = each
            appendOne(to: &values)
        }
        reader = outer
    }

    private mutating func appendOne<Value: WireValue>(to values: inout [Value]) {
        guard limits.partsLeft > 0 else { return fail(.tooManyParts) }
        limits.partsLeft -= 1
        if let value = Value.read(from: &self) { values.append(value) }
    }

    private mutating func fail(_ error: MessageError) { (failure, pending.number) = (error, 0) }

    // MARK: - Values

    mutating func addVarint(_ number: Int, _ value: UInt64) {
        guard task == .write else { return size += WireSize.varintField(number, value) }
        writer.varintField(number, value)
    }

    mutating func addBytes(_ number: Int, _ bytes: UnsafeRawBufferPointer) {
        guard task == .write else { return size += WireSize.bytesField(number, count: bytes.count) }
        writer.bytesField(number, bytes)
    }

    mutating func addMessage(_ number: Int, _ message: some WireMessage) {
        let count = message.encodedSize
        guard task == .write else { return size += WireSize.bytesField(number, count: count) }
        writer.bytesFieldHeader(number, count: count)
        message.encode(to: &writer)
    }

    mutating func readVarint() -> UInt64? {
        defer { pending.number = 0 }
        do { return try reader.varint(of: pending) } catch { fail(.malformed(error)) }
        return nil
    }

    mutating func readBytes() -> UnsafeRawBufferPointer? {
        defer { pending.number = 0 }
        do { return try reader.bytes(of: pending) } catch { fail(.malformed(error)) }
        return nil
    }

    mutating func readMessage<Message: WireMessage>() -> Message? {
        guard let bytes = readBytes() else { return nil }
        limits.depthLeft -= 1
        defer { limits.depthLeft += 1 }
        do throws(MessageError) {
            guard limits.depthLeft >= 0 else { throw .tooDeep }
            return try Message(bytes, limits: &limits)
        } catch {
            fail(error)
            return nil
        }
    }

    mutating func mergeMessage(into message: inout some WireMessage) {
        guard let bytes = readBytes() else { return }
        limits.depthLeft -= 1
        defer { limits.depthLeft += 1 }
        guard limits.depthLeft >= 0 else { return fail(.tooDeep) }
        do { try message.merge(bytes, limits: &limits) } catch { fail(error) }
    }
}
