import Platform

/// Learns how long the calls that it observes have taken.
package protocol CallObserver: AnyObject {
    func callEnded(marks: (UInt64, UInt64), nanoseconds: Int64)
}

/// The interest of an observer in one call. It takes no memory of its own.
package struct CallObservation {
    private let observer: any CallObserver
    private let marks: (UInt64, UInt64)
    private let start: Int64

    /// - Parameters:
    ///   - marks: are given back to the observer.
    ///   - start: monotonic nanoseconds.
    package init(_ observer: any CallObserver, marks: (UInt64, UInt64), since start: Int64) {
        (self.observer, self.marks, self.start) = (observer, marks, start)
    }

    /// A transport calls this once, however the call ends.
    package func end() {
        observer.callEnded(marks: marks, nanoseconds: MachineClock.monotonicNanoseconds - start)
    }
}

extension Call {
    /// A transport without a clock ignores it.
    package func observe(_ observation: CallObservation) {}
}
