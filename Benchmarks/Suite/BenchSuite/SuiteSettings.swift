/// How much of everything the suite measures.
struct SuiteSettings: Sendable {
    /// What two servers take, for the progress line.
    var expectedSeconds: Int
    /// Throughput is compared in this many rounds, with loads that last for `roundLoad`.
    var roundCount: Int
    var roundLoad: Duration
    /// A load that runs only once lasts this long.
    var load: Duration
    var warmup = Duration.milliseconds(300)
    var connectionCounts: [Int]
    /// Percent of the server's capacity.
    var ratePercents: [Int]
    /// With one round, any stall of the machine would be a peak in the plot.
    var rateRoundCount: Int
    var rateLoad: Duration
    var valueSizes: [Int]
    var memberCounts: [Int]
    /// How often the leader of three members is killed.
    var failoverCount: Int
    /// The number of keys up to which memory and disk are measured.
    var keyCount: Int
    /// How long a store with that many keys is loaded while it writes snapshots.
    var snapshotLoad: Duration
    var restarts: RestartTrials
    var catchUps: CatchUpTrials
    var distances: DistanceTrials
    var inUse: ThreadTrials
    /// How many of the servers take those four trials. Each start of a cluster costs seconds.
    var trialServersMax = Int.max
    /// These two measure kvd alone.
    var threads: ThreadTrials?
    var replication: ReplicationTrial?

    /// About 25 minutes.
    static let full = SuiteSettings(
        expectedSeconds: 1500, roundCount: 8, roundLoad: .milliseconds(600),
        load: .milliseconds(1500),
        connectionCounts: [1, 8, 64, 256],
        ratePercents: [5, 10, 20, 30, 40, 50, 60, 70, 80, 90, 100], rateRoundCount: 3,
        rateLoad: .seconds(1.2),
        valueSizes: [128, 1024, 8192, 65_536, 1 << 20], memberCounts: [1, 3, 5],
        failoverCount: 5, keyCount: 1_000_000, snapshotLoad: .seconds(30),
        restarts: RestartTrials(sizes: [
            StoreSize(keys: 100_000), StoreSize(keys: 1_000_000),
            StoreSize(keys: 100_000, valueSizeBytes: 4096),
        ]),
        catchUps: CatchUpTrials(size: StoreSize(keys: 100_000), gaps: [10_000, 200_000]),
        distances: DistanceTrials(
            connectionCounts: [1, 64, 256], load: .seconds(1), roundCount: 3),
        inUse: ThreadTrials(loads: ThreadTrials.Load.inUse, duration: .seconds(3), roundCount: 3),
        threads: ThreadTrials(
            loads: [.v3Put, .v2Put, .update], duration: .seconds(2), roundCount: 3),
        replication: ReplicationTrial(load: .seconds(2)))

    /// About three minutes: enough to see a large change.
    static let quick = SuiteSettings(
        expectedSeconds: 175, roundCount: 1, roundLoad: .milliseconds(1000),
        load: .milliseconds(1000),
        connectionCounts: [1, 64, 256], ratePercents: [10, 40, 60, 80, 100], rateRoundCount: 1,
        rateLoad: .milliseconds(1500), valueSizes: [128, 8192, 1 << 20], memberCounts: [1, 3],
        failoverCount: 1, keyCount: 100_000, snapshotLoad: .seconds(10),
        restarts: RestartTrials(sizes: [StoreSize(keys: 10_000), StoreSize(keys: 50_000)]),
        catchUps: CatchUpTrials(size: StoreSize(keys: 10_000), gaps: [20_000]),
        distances: DistanceTrials(
            connectionCounts: [1, 64], load: .milliseconds(600), roundCount: 1),
        inUse: ThreadTrials(
            loads: [.putInUse], duration: .seconds(1), roundCount: 1, keyCount: 10_000),
        threads: ThreadTrials(loads: [.v3Put], duration: .seconds(1), roundCount: 1),
        replication: ReplicationTrial(load: .seconds(1)))

    /// Takes each kind of measurement once. It shows that the suite works, also with debug builds.
    static let smoke = SuiteSettings(
        expectedSeconds: 75, roundCount: 1, roundLoad: .milliseconds(300),
        load: .milliseconds(300), warmup: .milliseconds(100),
        connectionCounts: [1, 64], ratePercents: [40, 80], rateRoundCount: 1,
        rateLoad: .milliseconds(500), valueSizes: [128, 8192], memberCounts: [1, 3],
        failoverCount: 1, keyCount: 10_000, snapshotLoad: .seconds(3),
        restarts: RestartTrials(sizes: [StoreSize(keys: 500)]),
        catchUps: CatchUpTrials(size: StoreSize(keys: 100), gaps: [500]),
        distances: DistanceTrials(
            roundTripMilliseconds: [30], connectionCounts: [8], load: .milliseconds(200),
            roundCount: 1),
        inUse: ThreadTrials(
            loads: ThreadTrials.Load.inUse, duration: .seconds(1), roundCount: 1, keyCount: 1000),
        trialServersMax: 1)
}
