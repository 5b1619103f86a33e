internal import CYAML

/// Reads the syntax of a YAML text with libyaml, one event at a time.
final class YAMLEvents {
    struct Event {
        enum Kind: Equatable {
            case documentBegins, listBegins, sectionBegins
            /// Ends a list, a section, a document or the text.
            case end
            case scalar(String, isPlain: Bool)
            case alias(String)
        }

        let kind: Kind
        /// Counts from 1.
        let line: Int
        /// The name after `&`.
        var anchor: String?
    }

    private let input: UnsafeMutableBufferPointer<UInt8>
    /// libyaml keeps the parser's address.
    private let parser = UnsafeMutablePointer<yaml_parser_t>.allocate(capacity: 1)

    init(_ text: YAMLText) throws(FileError) {
        // With the line end, the buffer is never empty.
        let bytes = Array(text.string.utf8) + [UInt8(ascii: "\n")]
        input = .allocate(capacity: bytes.count)
        _ = input.initialize(fromContentsOf: bytes)
        guard yaml_parser_initialize(parser) == 1 else { throw failure }
        yaml_parser_set_encoding(parser, YAML_UTF8_ENCODING)
        yaml_parser_set_input_string(parser, input.baseAddress, input.count - 1)
        // The first event only begins the text.
        _ = try next()
    }

    deinit {
        yaml_parser_delete(parser)
        parser.deallocate()
        input.deallocate()
    }

    func next() throws(FileError) -> Event {
        var event = yaml_event_t()
        guard yaml_parser_parse(parser, &event) == 1 else { throw failure }
        defer { yaml_event_delete(&event) }
        func make(_ kind: Event.Kind, _ anchor: UnsafeMutablePointer<UInt8>? = nil) -> Event {
            Event(kind: kind, line: event.start_mark.line + 1, anchor: anchor.map(Self.text))
        }
        switch event.type {
        case YAML_DOCUMENT_START_EVENT: return make(.documentBegins)
        case YAML_SEQUENCE_START_EVENT: return make(.listBegins, event.data.sequence_start.anchor)
        case YAML_MAPPING_START_EVENT: return make(.sectionBegins, event.data.mapping_start.anchor)
        case YAML_ALIAS_EVENT: return make(.alias(event.data.alias.anchor.map(Self.text) ?? ""))
        case YAML_SCALAR_EVENT:
            let scalar = event.data.scalar
            let bytes = UnsafeBufferPointer(start: scalar.value, count: scalar.length)
            let isPlain = scalar.style == YAML_PLAIN_SCALAR_STYLE
            return make(
                .scalar(String(decoding: bytes, as: UTF8.self), isPlain: isPlain), scalar.anchor)
        default: return make(.end)
        }
    }

    private static func text(_ start: UnsafeMutablePointer<UInt8>) -> String {
        String(cString: start)
    }

    private var failure: FileError {
        let state = parser.pointee
        guard let problem = state.problem.map({ String(cString: $0) }) else {
            return FileError("there is no memory to read the file")
        }
        guard state.error != YAML_READER_ERROR else {
            return FileError(
                line: 1 + input.prefix(state.problem_offset).count { $0 == UInt8(ascii: "\n") },
                "not valid YAML: \(problem)", advice: "Save the file as plain text in UTF-8.")
        }
        // The parser notices a missing colon or quote only in a later line.
        let (line, contextLine) = (state.problem_mark.line + 1, state.context_mark.line + 1)
        guard let context = state.context, contextLine < line else {
            return FileError(line: line, syntax: problem)
        }
        return FileError(
            line: line,
            syntax: "\(problem) (\(String(cString: context)) that begins in line \(contextLine))")
    }
}

extension FileError {
    init(line: Int, syntax problem: String) {
        self.init(
            line: line, "not valid YAML: \(problem)",
            advice: "Write `key: value`, indent the keys of a section equally, and put a value in "
                + "quotes if it begins with a character such as * or contains `: `.")
    }
}
