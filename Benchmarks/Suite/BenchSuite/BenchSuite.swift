/// Starts servers, measures them with `LoadGenerator`, and writes tables and plots.
///
///     ServerProgram ─▶ ServerCluster ─▶ Suite ─▶ SuiteResult ─┬─▶ SuiteReport   Markdown
///     kvd, etcd, …     its processes    in turns results.json └─▶ SuitePlots    SVG
///
/// `ServerComparison`, `SnapshotComparison` and `TLSComparison` are shorter runs for one question
/// each. `RestartTrials`, `CatchUpTrials` and `DistanceTrials` run alone or as parts of the suite.
/// `MachineFloor` and `GeneratorTest` measure the machine and the generator, which bound all
/// other figures.
package enum BenchSuite {}
