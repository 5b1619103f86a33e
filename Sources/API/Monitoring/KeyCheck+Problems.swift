package import MemberEngine
import RaftModel

extension KeyCheck {
    package var problems: [Problem] {
        var found = differing.map {
            Problem(
                "keys-differ \($0)", "member \($0) has a different state at revision \(revision)",
                help: "either side can be wrong, so save a snapshot of each and compare their "
                    + "keys. Then replace the members whose keys you do not want")
        }
        if let repairFailure {
            found.append(
                Problem(
                    "repair", "the state of an etcd cannot be fetched: \(repairFailure)",
                    help:
                        "the etcds' client ports must accept --cert-file or --peer-cert-file as a "
                        + "client certificate. With auth on, a user with the root role needs a "
                        + "password, or that certificate's name. Otherwise remove this member, "
                        + "and add it again with an empty data dir")
            )
        }
        return found
    }
}
