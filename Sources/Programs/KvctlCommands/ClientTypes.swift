internal import KVClient

// The module and its main type share a name, so the module name cannot disambiguate these types.
typealias Node = KVClient.Node
typealias Member = KVClient.Member
