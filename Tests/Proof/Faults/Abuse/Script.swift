/// The behaviour of an abusive connection.
package struct Script: Sendable {
    package enum Port: Sendable { case client, peer }

    /// The connection's behaviour after everything was sent.
    package enum Ending: Sendable {
        /// The connection stays open until kvd closes it or the scenario ends.
        case stays
        /// The connection is reset after this time.
        case hangsUp(after: Duration)
    }

    package var port = Port.client
    package var opening: [UInt8] = []
    /// Sent `fillerCount` times after the opening, for bodies and lines too long to keep in memory.
    package var filler: [UInt8] = []
    package var fillerCount = 0
    /// Sent every `dripPause` after the filler, as long as the connection is open.
    package var drip: [UInt8] = []
    package var dripPause = Duration.seconds(1)
    package var reads = true
    /// Whether the connection closes its sending side after the last byte.
    package var endsInput = false
    package var ending = Ending.stays

    package init(_ port: Port, _ opening: String = "", _ ending: Ending = .stays) {
        self.init(port, Array(opening.utf8), ending)
    }

    package init(_ port: Port, _ opening: [UInt8], _ ending: Ending = .stays) {
        (self.port, self.opening, self.ending) = (port, opening, ending)
    }

    /// The number of bytes before the drip.
    var byteCount: Int { opening.count + filler.count * fillerCount }
}

/// A group of connections that use the scripts in turn.
package struct AttackGroup: Sendable {
    package var scripts: [Script]
    package var count: Int
    /// The number of connections opened per second.
    package var rate: Int

    package init(_ scripts: [Script], count: Int, rate: Int) {
        precondition(!scripts.isEmpty && count > 0 && rate > 0)
        (self.scripts, self.count, self.rate) = (scripts, count, rate)
    }
}
