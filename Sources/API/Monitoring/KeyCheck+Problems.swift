package import MemberEngine
import RaftModel

extension KeyCheck {
    package var problems: [Problem] {
        var found = differing.map {
            Problem(
                "keys-differ \($0)", "member \($0) has another state at revision \(revision)",
                help: "compare etcdctl endpoint hashkv on all members. Remove the one that "
                    + "differs, and add it again with an empty data dir")
        }
        if let repairFailure {
            found.append(
                Problem(
                    "repair", "the state of an etcd cannot be fetched: \(repairFailure)",
                    help: "fix that, or remove this member and add it again with an empty data dir")
            )
        }
        return found
    }
}
