import Cluster
import EtcdFiles
import MemberEngine
import Platform
import RaftModel
import StateMachine
import Storage
import StorageIO
import Testing
import V3Store

@testable import MemberDriver

@Suite struct SavingMemoryTests {
    @Test(arguments: [false, true]) func anEtcdsStateNeedsRoomToBeSaved(isRepair: Bool) throws {
        let (cluster, leader) = try EngineCluster.withV3()
        cluster.run(.puts(0..<5), on: leader)
        let (image, members) = (cluster[leader].state.image(), cluster[leader].membership.members)
        let release = try #require(EtcdRelease(SemanticVersion(3, 5, 30)))
        let files = DriverFiles(
            try DataDirectory.open("/data", storage: SimulatedStorage(seed: 1)),
            identity: WALMetadata(memberID: MemberID(1), clusterID: ClusterID(1)), snapshotsMax: 2)
        func load(briefBytes: Int) throws -> ReceivedSnapshot {
            let memory = MemoryCeiling(
                bytesMax: 1 << 20, briefBytes: briefBytes, residentBytes: { 0 })
            let database = files.incoming.takeDatabase(image.metadata)
            var stream = DatabaseStream(
                keys: image.v3.keys, users: image.v3.users, index: image.index)
            while let piece = stream.next(bytesMin: 1 << 20) {
                try piece.withUnsafeBytes(database.append)
            }
            guard !isRepair else {
                return try files.saveRepair(
                    FetchedState(base: image, members: members, entries: []), database,
                    StateOptions(), createdAt: 0, within: memory)
            }
            return try files.importEtcdSnapshot(
                Snapshot(data: EtcdSnapshot.encodeStore(image), metadata: image.metadata),
                v3: (database, release), createdAt: 0, clusterTime: 0, within: memory)
        }
        #expect(throws: OversizedSnapshot.self) { try load(briefBytes: 0) }
        #expect(try files.snapshots.list().isEmpty)
        #expect(try load(briefBytes: 2 << 20).image.v3.keys.keyCount == 5)
    }
}
