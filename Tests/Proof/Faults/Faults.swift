/// Real members under faults and load.
///
///     Chaos/   kills, partitions and damage: histories stay linearizable
///     Abuse/   clients that misbehave: a light client stays fast
///     Soak/    a moderate load for a long time: nothing grows
package enum Faults {}
