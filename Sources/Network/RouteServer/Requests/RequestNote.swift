/// The facts that are kept of a request until its answer.
package struct RequestNote {
    /// The start, in monotonic nanoseconds; 0 if the time is not measured.
    package var at: Int64
    /// The API that serves the request gives these two their meaning.
    package var kind: UInt8
    package var flag: Bool

    package init(at: Int64 = 0, kind: UInt8 = .max, flag: Bool = false) {
        (self.at, self.kind, self.flag) = (at, kind, flag)
    }
}
