internal import TextFormats

/// `--watch-progress-notify-interval`, which etcd 3.4 and 3.5 spell with `experimental-`.
enum WatchProgress {
    static let intervalByDefault = Duration.seconds(600)

    static let definitions: [FlagDefinition] = [
        .init(
            "watch-progress-notify-interval", .syntax(.duration), default: "10m", .etcd3,
            since: "3.6",
            "The time without events after which a v3 watcher with progress_notify is told the "
                + "revision; at least 100ms."),
        .init(
            "experimental-watch-progress-notify-interval", .syntax(.duration), .etcd3, since: "3.4",
            "The older name of watch-progress-notify-interval."),
    ]

    /// As in etcd, zero stands for the default. The upper bound keeps deadlines within an Int64.
    static func interval(_ arguments: ServerArguments, setFlags: Set<String>) -> Duration {
        let text =
            setFlags.contains("watch-progress-notify-interval")
            ? arguments.watchProgressNotifyInterval
            : arguments.experimentalWatchProgressNotifyInterval
        guard let interval = GoValue.duration(text), interval > .zero else {
            return intervalByDefault
        }
        return min(max(interval, .milliseconds(100)), .seconds(365 * 86400))
    }
}
