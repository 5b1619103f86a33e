/// The reason why a call failed, as its gRPC status.
///
/// Go's client recognizes an error by its whole message, so etcd's are kept to the letter. It
/// repeats any call on codes 1 and 4, and reads on code 14.
package struct V3Error: Error, Equatable, Sendable, CustomStringConvertible {
    package var code: UInt8
    package var message: String

    package init(code: UInt8, message: String) { (self.code, self.message) = (code, message) }

    private init(_ code: UInt8, _ text: String) {
        self.init(code: code, message: "etcdserver: " + text)
    }

    package var description: String { message }

    package static func invalidArgument(_ message: String) -> V3Error { V3Error(3, message) }
    package static func exhausted(_ message: String) -> V3Error { V3Error(8, message) }
    package static func failedPrecondition(_ message: String) -> V3Error { V3Error(9, message) }
    package static func unimplemented(_ message: String) -> V3Error { V3Error(12, message) }
    package static func unavailable(_ message: String) -> V3Error { V3Error(14, message) }

    package static let canceled = V3Error(1, "request canceled")

    package static let emptyKey = V3Error(3, "key is not provided")
    package static let keyNotFound = V3Error(3, "key not found")
    package static let valueProvided = V3Error(3, "value is provided")
    package static let leaseProvided = V3Error(3, "lease is provided")
    package static let tooManyOperations = V3Error(3, "too many operations in txn request")
    package static let duplicateKey = V3Error(3, "duplicate key given in txn request")
    package static let requestTooLarge = V3Error(3, "request is too large")
    package static let invalidSortOption = V3Error(3, "invalid sort option")
    package static let invalidMemberURLs = V3Error(3, "given member URLs are invalid")
    package static let userNameEmpty = V3Error(3, "user name is empty")
    package static let roleNameEmpty = V3Error(3, "role name is empty")
    package static let authFailed = V3Error(3, "authentication failed, invalid user ID or password")
    package static let permissionNotGiven = V3Error(3, "permission not given")
    package static let invalidAuthManagement = V3Error(3, "invalid auth management")
    package static let authRevisionOld = V3Error(3, "revision of auth store is old")

    package static let leaseNotFound = V3Error(5, "requested lease not found")
    package static let memberNotFound = V3Error(5, "member not found")
    package static let permissionDenied = V3Error(7, "permission denied")
    package static let corrupt = V3Error(15, "corrupt cluster")
    package static let invalidAuthToken = V3Error(16, "invalid auth token")

    package static let noSpace = V3Error(8, "mvcc: database space exceeded")
    package static let tooManyRequests = V3Error(8, "too many requests")

    package static let leaseExists = V3Error(9, "lease already exists")
    package static let memberExists = V3Error(9, "member ID already exist")
    package static let peerURLsExist = V3Error(9, "Peer URLs already exists")
    package static let tooFewStartedMembers = V3Error(
        9, "re-configuration failed due to not enough started members")
    package static let notLearner = V3Error(9, "can only promote a learner member")
    package static let learnerNotReady = V3Error(
        9, "can only promote a learner member which is in sync with leader")
    package static let tooManyLearners = V3Error(9, "too many learner members in cluster")
    package static let notLeader = V3Error(9, "not leader")
    package static let badLeaderTransferee = V3Error(9, "bad leader transferee")
    package static let rootUserMissing = V3Error(9, "root user does not exist")
    package static let rootRoleMissing = V3Error(9, "root user does not have root role")
    package static let userExists = V3Error(9, "user name already exists")
    package static let userNotFound = V3Error(9, "user name not found")
    package static let roleExists = V3Error(9, "role name already exists")
    package static let roleNotFound = V3Error(9, "role name not found")
    package static let roleNotGranted = V3Error(9, "role is not granted to the user")
    package static let permissionNotGranted = V3Error(9, "permission is not granted to the role")
    package static let authNotEnabled = V3Error(9, "authentication is not enabled")

    package static let compacted = V3Error(11, "mvcc: required revision has been compacted")
    package static let futureRevision = V3Error(11, "mvcc: required revision is a future revision")
    package static let leaseTTLTooLarge = V3Error(11, "too large lease TTL")

    package static let noLeader = V3Error(14, "no leader")
    package static let stopped = V3Error(14, "server stopped")
    package static let unhealthy = V3Error(14, "unhealthy cluster")
    package static let timedOut = V3Error(14, "request timed out")
    package static let timedOutLeaderLost = V3Error(
        14, "request timed out, possibly due to previous leader failure")
    package static let notForLearner = V3Error(14, "rpc not supported for learner")
}
