import Cluster
import Models
import RaftModel
import Storage
import StorageIO

/// An event that the simulator can schedule.
///
/// The first number of most cases is a host's slot, the second its incarnation: an event that was
/// scheduled before a crash does not reach the process that starts after it.
enum SimulatorEvent {
    case tick(Int, UInt32)
    /// A turn of the host's event loop.
    case turn(Int, UInt32)
    case deliver(Message, HistoryClaim?, to: Int)
    /// The disk has finished a group of batches.
    case committed(Int, UInt32)
    /// The host learns that its batches are durable.
    case reported(Int, UInt32, through: UInt64)
    /// The log has had nothing to write for a while.
    case idle(Int, UInt32)
    case segmentJob(Int, UInt32, SegmentJob)
    /// The host's next file job runs.
    case fileJob(Int, UInt32)
    /// The note of the applied index is written. It does not wait for file jobs.
    case indexJob(Int, UInt32, MemberProcess.Job)
    case timer(Int, UInt32, () -> Void)
    case transfer(SnapshotTransfer)
    /// The whole snapshot file has arrived.
    case transferEnds(SnapshotTransfer)
    /// The sender learns the result of its snapshot transfer.
    case transferred(Int, UInt32, MemberID, succeeded: Bool)
    /// The host is ready for a clean stop.
    case stop(Int, UInt32, startingAfter: Int64)
    /// The host learns that it was removed from the cluster.
    case end(Int, UInt32)
    case start(Int)
    /// A fault, by its index in the plan.
    case fault(Int)
    case faultEnds(Int)
    /// A step of a `Workload`, which runs on a host or on a client.
    case workload(host: Int?, () throws(Violation) -> Void)
    case operate

    /// The host that has to handle the event. While it is paused, the event waits.
    var host: Int? {
        switch self {
        case .tick(let slot, _), .turn(let slot, _), .deliver(_, _, let slot),
            .committed(let slot, _),
            .reported(let slot, _, _), .idle(let slot, _), .segmentJob(let slot, _, _),
            .fileJob(let slot, _), .indexJob(let slot, _, _), .timer(let slot, _, _),
            .transferred(let slot, _, _, _), .stop(let slot, _, _), .end(let slot, _):
            slot
        case .transfer(let transfer), .transferEnds(let transfer): transfer.to
        case .workload(let host, _): host
        default: nil
        }
    }

    /// A number for the run's fingerprint.
    var kind: UInt64 {
        switch self {
        case .tick: 1
        case .turn: 2
        case .deliver: 3
        case .committed: 4
        case .reported: 5
        case .idle: 6
        case .segmentJob: 7
        case .fileJob: 8
        case .timer: 9
        case .transfer: 10
        case .transferred: 11
        case .stop: 12
        case .end: 13
        case .start: 14
        case .fault: 15
        case .faultEnds: 16
        case .workload: 17
        case .operate: 22
        case .transferEnds: 23
        case .indexJob: 25
        }
    }
}

/// A job of the thread that prepares and releases segments of the log.
enum SegmentJob {
    case prepare(SegmentPreparation<SimulatedStorage>)
    case reserve(SegmentPreparation<SimulatedStorage>)
    case release(SegmentRelease<SimulatedStorage>)
}
