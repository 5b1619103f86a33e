internal import RouteServer
internal import V2Store

/// The times that `expiration` and `ttl` are computed from.
struct AnswerTime {
    /// The cluster's time in Unix nanoseconds.
    var now: Int64 = 0
    /// See `WallStamp.offset`.
    var wallOffset: Int64 = 0
}

/// The JSON bodies of the keys API.
///
/// The order of fields is `key`, `value`, `dir`, `expiration`, `ttl`, `nodes`, `modifiedIndex`,
/// `createdIndex`. Fields that are empty or zero are left out, except for the value of a file.
/// Source: `reference/client-api.md` §4.
extension ByteWriter {
    /// `{"action":…,"node":…,"prevNode":…}` and a newline: the answer to a write, and the event for
    /// watchers.
    mutating func append(event: Event, wallOffset: Int64) {
        let time = AnswerTime(now: event.timeBase, wallOffset: wallOffset)
        append("{\"action\":\"")
        append(event.action.name)
        append("\",\"node\":{")
        event.withKey { key in
            let key = Self.clientKey(key)
            event.withValue { value in
                append(node: event.node, key: key, value: value, at: time)
            }
            if let previous = event.previousNode {
                append("},\"prevNode\":{")
                event.withPreviousValue { value in
                    append(node: previous, key: key, value: value, at: time)
                }
            }
        }
        append("}}\n")
    }

    /// `{"action":…}` and a newline.
    mutating func append(actionOf event: Event) {
        append("{\"action\":\"")
        append(event.action.name)
        append("\"}\n")
    }

    /// `{"errorCode":…,"message":…,"cause":…,"index":…}` and a newline.
    mutating func append(
        error code: ErrorCode, cause: UnsafeRawBufferPointer, index: UInt64
    ) {
        append("{\"errorCode\":")
        append(decimal: UInt64(code.rawValue))
        append(",\"message\":")
        append(jsonString: code.message)
        if !cause.isEmpty {
            append(",\"cause\":")
            append(jsonString: cause)
        }
        append(",\"index\":")
        append(decimal: index)
        append("}\n")
    }

    /// The fields of a node without children, without braces.
    @inline(__always)
    mutating func append(
        node: NodeAttributes, key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer,
        at time: AnswerTime
    ) {
        var hasField = false
        if !key.isEmpty {
            append("\"key\":")
            append(jsonString: key)
            hasField = true
        }
        if node.hasValue {
            append(hasField ? ",\"value\":" : "\"value\":")
            append(jsonString: value)
            hasField = true
        }
        if node.isDirectory {
            append(hasField ? ",\"dir\":true" : "\"dir\":true")
            hasField = true
        }
        if !node.isPermanent { append(expiration: node.expiration, at: time) }
        append(indicesOf: node, after: hasField)
    }

    /// `,"expiration":…` and, unless it is zero, `,"ttl":…`.
    mutating func append(expiration: Int64, at time: AnswerTime) {
        append(",\"expiration\":\"")
        append(rfc3339: TimeToLive.shifted(expiration, by: time.wallOffset))
        append("\"")
        let seconds = TimeToLive.seconds(until: expiration, now: time.now)
        if seconds != 0 {
            append(",\"ttl\":")
            append(decimal: seconds)
        }
    }

    /// `,"modifiedIndex":…,"createdIndex":…`
    @inline(__always)
    mutating func append(indicesOf node: NodeAttributes, after hasField: Bool) {
        if node.modifiedIndex != 0 {
            append(hasField ? ",\"modifiedIndex\":" : "\"modifiedIndex\":")
            append(decimal: node.modifiedIndex)
        }
        if node.createdIndex != 0 {
            append(",\"createdIndex\":")
            append(decimal: node.createdIndex)
        }
    }

    /// Returns a store path without the clients' namespace: `/a` for `/1/a`, and nothing for `/1`.
    @inline(__always)
    static func clientKey(_ path: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        guard ByteSearch.hasPrefix(path, "/1") else { return path }
        return UnsafeRawBufferPointer(rebasing: path[2...])
    }
}
