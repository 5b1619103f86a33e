/// Plain models by which the simulator, the chaos tests and the tests of the stores judge kvd.
///
///     Linearizability/   whether the history of a key has a valid order
///     Raft/              the safety properties of Raft
///     V3Reference/       etcd's v3 key space, users and rights
package enum Models {}
