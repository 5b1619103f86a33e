/// One load on one cluster, in a comparison of several.
struct Turn<Cluster, Load> {
    /// The first round has the number 1.
    let round: Int
    let load: Load
    let cluster: Cluster

    /// Returns the turns in their order. All clusters take a load before the next one begins, and
    /// another cluster goes first in each round.
    static func all(of clusters: [Cluster], loads: [Load], roundCount: Int) -> [Turn] {
        var turns: [Turn] = []
        for round in 0..<roundCount {
            let order = clusters.indices.map { clusters[($0 + round) % clusters.count] }
            for load in loads {
                turns += order.map { Turn(round: round + 1, load: load, cluster: $0) }
            }
        }
        return turns
    }
}
