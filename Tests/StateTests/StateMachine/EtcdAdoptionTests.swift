import Cluster
import Platform
import RaftModel
import StateMachine
import Testing
import V3Model
import V3Store

/// Members that have imported etcd's v3 data, or lack them, follow one log.
@Suite struct EtcdAdoptionTests {
    private static let switchOn = Proposal(.v3Switch).entryData(id: 1)

    private static func version(_ major: Int, _ minor: Int) -> [UInt8] {
        ClusterCommand.setVersion(SemanticVersion(major, minor)).entryData(id: 1)
    }

    private static func put(_ key: UInt8) -> V3Command { .put(PutRequest(key: [key], value: [1])) }

    private static func data(_ command: V3Command, by caller: Caller = Caller()) -> [UInt8] {
        Proposal(.v3(V3Entry(command, by: caller))).entryData(id: 1)
    }

    /// Returns a state after entry 1, with a database that has `commands` from entry 2 on.
    private func imported(
        _ commands: [V3Command], users: UserTable = UserTable()
    ) throws -> MemberState {
        let (state, store) = (MemberState(), RevisionStore())
        apply(Self.version(3, 5), to: state)
        for command in commands { _ = try store.apply(command) }
        let view = V3View(keys: store.view, users: users, skipsThrough: UInt64(1 + commands.count))
        state.importEtcdData(view)
        return state
    }

    @discardableResult
    private func apply(_ data: [UInt8], to state: MemberState) -> EtcdDataConflict? {
        let entry = Entry(term: 1, index: state.appliedIndex + 1, data: data)
        guard case .conflict(let conflict) = state.apply(entry, monotonic: 0, wall: 0) else {
            #expect(state.appliedIndex == entry.index)
            return nil
        }
        #expect(state.appliedIndex == entry.index - 1)
        return conflict
    }

    @Test func aMissedEntryNeedsRoomForItsCopies() throws {
        let large = PutRequest(key: [1], value: .init(repeating: 1, count: 1 << 20))
        let state = try imported([.put(large)])
        let copy = Entry(index: 3, data: Self.data(.put(PutRequest(key: [1], ignoreValue: true))))
        func take(roomBytes: Int) throws {
            let memory = MemoryCeiling(bytesMax: roomBytes) { 0 }
            try state.importEtcdData(state.v3.view, missed: [copy], within: memory)
        }
        #expect(throws: MemoryShortage.self) { try take(roomBytes: 1 << 19) }
        try take(roomBytes: 2 << 20)
        #expect(state.v3.view.keys.revision == 3)
    }

    @Test func databasesOfDifferentIndicesLeadToOneState() throws {
        let commands = [Self.put(1), Self.put(1), Self.put(2)]
        let log = commands.map { Self.data($0) } + [EtcdAdoption.entryData, Self.version(2, 3)]
        let states = try (0...3).map { try imported(Array(commands.prefix($0))) }
        for state in states {
            for data in log { #expect(apply(data, to: state) == nil) }
            #expect(state.v3.view.keys.revision == 4 && state.v3.outline.takesWrites)
            #expect(state.contentHash == states[0].contentHash)
        }
    }

    @Test func aCompactionMarkThatEtcdHasRefusedStaysRefused() throws {
        let state = try imported([.alarm(AlarmRequest(action: .activate, alarm: .noSpace))])
        let mark = Self.data(.put(PutRequest(key: Array("compact_rev_key".utf8))))
        for data in [[], mark, EtcdAdoption.entryData] { apply(data, to: state) }
        #expect(state.v3.view.keys.revision == 1)
        apply(mark, to: state)
        #expect(state.v3.view.keys.revision == 2)
    }

    @Test(arguments: [version(2, 3), switchOn])
    func aClusterThatWentOnWithoutTheDataIsNotFollowed(_ sign: [UInt8]) throws {
        let full = try imported([])
        apply(Self.data(Self.put(1)), to: full)
        #expect(full.logMode.admitsEtcds && apply(sign, to: full) == .abandonedByCluster)

        let (empty, without) = (try imported([]), MemberState())
        apply(Self.version(3, 5), to: without)
        for state in [empty, without] {
            // A leader proposes the adoption before it has applied its log.
            for data in [sign, EtcdAdoption.entryData] { #expect(apply(data, to: state) == nil) }
        }
        #expect(empty.contentHash == without.contentHash)
    }

    @Test func aMemberWithoutTheDataDoesNotPassTheAdoption() {
        let state = MemberState()
        for data in [Self.version(3, 4), Self.data(Self.put(1))] { apply(data, to: state) }
        #expect(apply(EtcdAdoption.entryData, to: state) == .missingHere)
    }

    @Test func aMemberWithoutTheDataNoticesAWriteInASharedLog() {
        let (state, write) = (MemberState(), Entry(index: 2, data: Self.data(Self.put(1))))
        apply(Self.version(3, 5), to: state)
        #expect(state.hasMissedEtcdData(in: write))
        #expect(!state.hasMissedEtcdData(in: Entry(index: 2, data: Self.version(3, 5))))
        state.logOrigin = LogOrigin(lastIndex: 2, isEtcds: true, writtenAt: nil)
        #expect(!state.hasMissedEtcdData(in: write))
    }

    @Test func anEntryThatNewerEtcdsRefuseIsRefusedAndReported() throws {
        let role = Role(name: [0x72], keyPermission: [Permission(permType: .readWrite, key: [1])])
        let users = UserTable(
            isEnabled: true, revision: 5, users: [User(name: [0x75], roles: ["r"])], roles: [role])
        let (state, caller) = (
            try imported([], users: users), Caller(username: "u", authRevision: 5)
        )
        let direct = TxnRequest(success: [.put(PutRequest(key: [2]))])
        let nested = Self.data(.txn(TxnRequest(success: [.txn(direct)])), by: caller)
        for data in [Self.data(.txn(direct), by: caller), nested, EtcdAdoption.entryData, nested] {
            apply(data, to: state)
        }
        #expect(state.v3.view.keys.find([2]) == nil)
        #expect(state.etcdReplay.takeDoubts().map(\.index) == [3])
    }

    @Test func onlyAClientsWriteToKvdShowsThatTheV2KeysWereOpen() throws {
        let users = UserTable(isEnabled: true, revision: 5, users: [], roles: [])
        let state = try imported([], users: users)
        let write = Request(method: .put, path: Array("/1/k".utf8), value: [1]).encoded()
        for data in [write, EtcdAdoption.entryData] { apply(data, to: state) }
        #expect(state.mayLackV2Closure)
        apply(Self.version(2, 3), to: state)
        #expect(state.mayLackV2Closure)
        apply(write, to: state)
        #expect(!state.mayLackV2Closure)
        for _ in 0..<StateOptions().historyEventsMax { apply(Self.version(2, 3), to: state) }
        #expect(state.mayLackV2Closure)
    }

    /// etcd 3.6 numbers the v2 store of each snapshot anew.
    @Test func membersOfEtcd36GetTheSameV2Indices() throws {
        let announcement: [UInt8] = [0xa2, 0x06, 2, 8, 1, 0xa2, 0x51, 7, 0x0a, 5] + "3.6.0".utf8
        let states = [try imported([]), try imported([])]
        for data in [announcement, announcement] { apply(data, to: states[0]) }
        for data in [announcement, []] { apply(data, to: states[1]) }
        #expect(states[0].clusterVersion == SemanticVersion(3, 6))
        #expect(states[0].contentHash != states[1].contentHash)
        for state in states { apply(EtcdAdoption.entryData, to: state) }
        #expect(states[0].contentHash == states[1].contentHash)
        let restored = MemberState()
        restored.restore(states[0].image(), monotonic: 0)
        #expect(restored.clusterVersion == SemanticVersion(3, 6))
    }
}
