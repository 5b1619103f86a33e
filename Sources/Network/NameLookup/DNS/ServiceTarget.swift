/// The content of an SRV record.
package struct ServiceTarget: Equatable, Sendable {
    package var priority: UInt16
    package var weight: UInt16
    package var port: UInt16
    package var host: String

    package init(priority: UInt16, weight: UInt16, port: UInt16, host: String) {
        (self.priority, self.weight, self.port, self.host) = (priority, weight, port, host)
    }
}
