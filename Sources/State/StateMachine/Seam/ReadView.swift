package import V2Store

/// An immutable version of the keys, made in O(1). Any thread can read it.
package struct ReadView: Sendable {
    package let v2Tree: Tree
    package let v3: V3View
    /// Changes when users, roles or the auth switch may have changed.
    package let authRevision: UInt64
    /// Whether clients have written v2 keys, which may all be gone by now.
    package let isV2Used: Bool
    /// Whether v3 auth closes those keys nevertheless: see `V2Closure`.
    package let closesV2Keys: Bool
    /// No key may be read: see `MemberState.dropKeys`.
    package let lacksKeys: Bool

    /// The position that a client names in order to read no older state.
    package var storeIndex: UInt64 { v2Tree.index }
}
