import Platform
import RaftModel
import Testing
import V3Model
import V3Store

@testable import StateMachine

/// A plain write must do what its general form does, as members of earlier versions apply that.
@Suite struct PlainWriteTests {
    /// A second, empty header changes no `V3Entry`, but is no `PlainWriteEntry`.
    private static let emptyHeader: [UInt8] = [0xa2, 0x06, 0]

    private func apply(_ data: [UInt8], to state: MemberState) -> Applied.Outcome? {
        let entry = Entry(term: 1, index: state.appliedIndex + 1, data: data)
        guard case .command(let outcome) = state.apply(entry, monotonic: 0, wall: 0) else {
            return nil
        }
        return outcome
    }

    private func switchedOn() -> MemberState {
        let state = MemberState()
        _ = apply(Proposal(.v3Switch).entryData(id: 1), to: state)
        return state
    }

    private func command(for state: MemberState, _ random: inout SplitMix64) -> V3Command {
        let key = Array("key \(random.between(0, 40))".utf8)
        let value = [UInt8](repeating: 1, count: random.pick([0, 1, 200, 5000]))
        var put = PutRequest(key: key, value: value, lease: random.pick([0, 0, 1, -2]))
        put.prevKv = random.chance(perMille: 50)
        let revision = state.v3.view.keys.find(key)?.modRevision ?? 0
        let operand: Compare.Operand = random.pick([
            .modRevision(revision), .modRevision(revision), .modRevision(1), .empty, .version(1),
        ])
        let compare = Compare(
            result: random.pick([.equal, .equal, .equal, .less]),
            target: random.pick([.mod, .mod, .mod, .create]),
            key: random.chance(perMille: 100) ? [1] : key, operand: operand)
        let failure: [RequestOp] = random.pick([
            [], [.range(RangeRequest(key: key))], [.range(RangeRequest(key: [1]))], [.put(put)],
        ])
        let alarm = AlarmRequest(
            action: random.chance(perMille: 150) ? .activate : .deactivate, memberID: 1,
            alarm: .noSpace)
        let deletion = DeleteRangeRequest(key: key, prevKv: put.prevKv)
        return switch random.between(0, 18) {
        case 0: .deleteRange(deletion)
        case 16...:
            .txn(
                TxnRequest(compare: [compare], success: [.deleteRange(deletion)], failure: failure))
        case 1: .leaseGrant(LeaseGrantRequest(ttl: 60, id: random.pick([1, -2])))
        case 2: .leaseRevoke(LeaseRevokeRequest(id: 1))
        case 3: .alarm(alarm)
        case 4..<10: .txn(TxnRequest(compare: [compare], success: [.put(put)], failure: failure))
        default: .put(put)
        }
    }

    /// The user `u` may read the keys from "key 1" up to "key 3", and write those from "key 2" on.
    private func enableAuth(in state: MemberState) {
        var commands: [AuthCommand] = []
        for name in ["root", "u"] {
            commands.append(.userAdd(.init(name: name, options: UserAddOptions(noPassword: true))))
            commands += [
                .roleAdd(.init(name: name)), .userGrantRole(.init(user: name, role: name)),
            ]
        }
        for permission in [
            Permission(permType: .read, key: Array("key 1".utf8), rangeEnd: Array("key 3".utf8)),
            Permission(permType: .write, key: Array("key 2".utf8), rangeEnd: [0]),
        ] {
            commands.append(.roleGrantPermission(.init(name: "u", perm: permission)))
        }
        for command in commands + [.enable] {
            _ = apply(Proposal(.v3(V3Entry(.auth(command)))).entryData(id: 1), to: state)
        }
        #expect(state.v3.users.isEnabled)
    }

    @Test(arguments: 1...3 as ClosedRange<UInt64>, [false, true])
    func bothFormsHaveOneEffect(seed: UInt64, hasAuth: Bool) {
        var random = SplitMix64(seed: seed)
        let (plain, general) = (switchedOn(), switchedOn())
        var plainForms: Set<[Bool]> = []
        if hasAuth { for state in [plain, general] { enableAuth(in: state) } }
        let revision = plain.v3.users.revision
        for _ in 0..<(hasAuth ? 3000 : 600) {
            let caller = Caller(
                username: random.pick(["u", "u", "u", "root", "other", ""]),
                authRevision: random.pick([revision, revision, revision, .max, revision - 1, 0]))
            let entry = V3Entry(command(for: plain, &random), by: caller)
            let data = Proposal(.v3(entry)).entryData(id: random.next() | 1)
            // The guesses are right for this entry, or are left for later ones and other trees.
            data.withUnsafeBytes { bytes in
                PlainWriteEntry.visitLikelyKeys(in: bytes) { key in
                    if random.chance(perMille: 500) { plain.v3.store.prefetch([key, key, key]) }
                }
            }
            let first = apply(data, to: plain)
            let second = apply(data + Self.emptyHeader, to: general)
            if case .v3Plain(let result)? = first?.result {
                plainForms.insert([result.isOfTxn, result.isDeletion])
            }
            if case .v3Plain? = second?.result { Issue.record("the general form was not applied") }
            #expect(first?.id == second?.id && first?.result?.v3Result == second?.result?.v3Result)
            #expect(plain.contentHash == general.contentHash)
            #expect(plain.removalBudget == general.removalBudget)
        }
        #expect(plainForms.count == 4 && plain.v3.view.keys.brokenInvariant == nil)
        #expect(plain.v3.counts.puts == general.v3.counts.puts)
        #expect(plain.v3.counts.deletions == general.v3.counts.deletions)
        #expect(plain.v3.counts.transactions == general.v3.counts.transactions)
    }

    @Test func damagedEntriesAreReadAsInGeneralOrNotAtAll() throws {
        var random = SplitMix64(seed: 7)
        let state = switchedOn()
        var readCount = 0
        for _ in 0..<3000 {
            var data = Proposal(.v3(V3Entry(command(for: state, &random)))).entryData(id: 300)
            let position = Int(random.next() % UInt64(data.count))
            if random.chance(perMille: 200) {
                data.removeSubrange(position...)
            } else {
                data[position] = UInt8(truncatingIfNeeded: random.next())
            }
            try data.withUnsafeBytes { bytes in
                guard let plain = PlainWriteEntry(bytes) else { return }
                readCount += 1
                let entry = try V3Entry.decode(bytes)
                #expect(entry.header.id == plain.id && isSame(plain.write, entry.command))
            }
        }
        #expect(readCount > 300)
    }

    private func isSame(_ plain: PlainWrite, _ command: V3Command) -> Bool {
        let deletion = DeleteRangeRequest(key: Array(plain.key))
        let put = plain.value.map {
            PutRequest(key: deletion.key, value: Array($0), lease: plain.lease)
        }
        guard let revision = plain.modRevision else {
            return command == put.map(V3Command.put) ?? .deleteRange(deletion)
        }
        guard case .txn(let txn) = command else { return false }
        let operands: [Compare.Operand] = [.modRevision(revision)] + (revision == 0 ? [.empty] : [])
        return txn.success == [put.map(RequestOp.put) ?? .deleteRange(deletion)]
            && operands.contains {
                txn.compare == [Compare(target: .mod, key: deletion.key, operand: $0)]
            }
    }

    /// The stores are large enough for it to search, and the paths end anywhere in them.
    @Test func aLookAheadTakesAnyEntryAndChangesNothing() {
        var random = SplitMix64(seed: 9)
        let state = switchedOn()
        func v2(_ path: String) -> [UInt8] {
            var request = Request(id: 1, method: .put, path: Array(path.utf8), value: [1])
            // Some keys are permanent, and some share their time.
            request.expiration = random.pick([0, 1 << 61, 1 << 61 + Int64(state.appliedIndex)])
            return request.encoded()
        }
        func v3(_ key: String) -> [UInt8] {
            Proposal(.v3(V3Entry(.put(PutRequest(key: Array(key.utf8)))))).entryData(id: 1)
        }
        for number in 0..<4500 {
            _ = apply(v3("\(number % 1500)"), to: state)
            if number < 2100 { _ = apply(v2("/1/d\(number % 3)/\(number)"), to: state) }
        }
        _ = apply(v2("/1/gone/k"), to: state)
        _ = apply(Request(method: .delete, path: Array("/1/gone/k".utf8)).encoded(), to: state)
        let hash = state.contentHash
        let ends = ["", "/", "//", "/..", "/d1", "/d1/", "/d1/4", "/d1/4/below", "/gone/k", "/x/y"]
        var lookAhead = LookAhead()
        for _ in 0..<300 {
            let start = random.pick(["", "/1", "/1", "/1/d1", "/1/d1/4"])
            let entries = (0..<20).map { _ in
                let key = "\(random.between(0, 2000))"
                let data = random.chance(perMille: 500) ? v2(start + random.pick(ends)) : v3(key)
                return Entry(data: Array(data.prefix(random.pick([0, 9, 99, 99, 99, 99]))))
            }
            lookAhead.prepare(state, for: entries[2...])
        }
        #expect(state.contentHash == hash && state.v3.view.keys.brokenInvariant == nil)
    }
}
