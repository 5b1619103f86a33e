/// The counters of `/v2/stats/store` (`docs/reference/client-api.md` §9), in its order. Every
/// member counts the same commands, and its own reads.
///
/// etcd 2.3.8 counts some failures as successes. kvd counts every failure as a failure.
package struct StoreStatistics: Equatable, Sendable {
    package var getsSuccess: UInt64 = 0
    package var getsFail: UInt64 = 0
    package var setsSuccess: UInt64 = 0
    package var setsFail: UInt64 = 0
    package var deleteSuccess: UInt64 = 0
    package var deleteFail: UInt64 = 0
    package var updateSuccess: UInt64 = 0
    package var updateFail: UInt64 = 0
    package var createSuccess: UInt64 = 0
    package var createFail: UInt64 = 0
    package var compareAndSwapSuccess: UInt64 = 0
    package var compareAndSwapFail: UInt64 = 0
    package var compareAndDeleteSuccess: UInt64 = 0
    package var compareAndDeleteFail: UInt64 = 0
    package var expireCount: UInt64 = 0
    /// The current number of watchers.
    package var watchers: UInt64 = 0

    package init() {}

    /// The counters that snapshots contain, in their order.
    private static var keyPaths: [WritableKeyPath<StoreStatistics, UInt64>] {
        [
            \.getsSuccess, \.getsFail, \.setsSuccess, \.setsFail, \.deleteSuccess, \.deleteFail,
            \.updateSuccess, \.updateFail, \.createSuccess, \.createFail, \.compareAndSwapSuccess,
            \.compareAndSwapFail, \.compareAndDeleteSuccess, \.compareAndDeleteFail, \.expireCount,
        ]
    }

    /// The names of `counters` in etcd.
    package static let counterNames = [
        "getsSuccess", "getsFail", "setsSuccess", "setsFail", "deleteSuccess", "deleteFail",
        "updateSuccess", "updateFail", "createSuccess", "createFail", "compareAndSwapSuccess",
        "compareAndSwapFail", "compareAndDeleteSuccess", "compareAndDeleteFail", "expireCount",
    ]

    /// The values for a snapshot, whose format fixes their number.
    package var counters: [UInt64] { Self.keyPaths.map { self[keyPath: $0] } }

    /// Restores the values of a snapshot. Ignores further numbers, and limits
    /// values so that counting cannot overflow.
    package init(counters: [UInt64]) {
        for (path, value) in zip(Self.keyPaths, counters) {
            self[keyPath: path] = min(value, UInt64(Int64.max))
        }
    }

    mutating func countCreate(_ succeeded: Bool) {
        if succeeded { createSuccess += 1 } else { createFail += 1 }
    }

    mutating func countUpdate(_ succeeded: Bool) {
        if succeeded { updateSuccess += 1 } else { updateFail += 1 }
    }

    mutating func countCompareAndSwap(_ succeeded: Bool) {
        if succeeded { compareAndSwapSuccess += 1 } else { compareAndSwapFail += 1 }
    }

    mutating func countDelete(_ succeeded: Bool) {
        if succeeded { deleteSuccess += 1 } else { deleteFail += 1 }
    }

    mutating func countCompareAndDelete(_ succeeded: Bool) {
        if succeeded { compareAndDeleteSuccess += 1 } else { compareAndDeleteFail += 1 }
    }
}
