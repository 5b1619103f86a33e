import Cluster
import Testing

@Suite struct EtcdModeTests {
    private static let records = [false, true].flatMap { hasV3 in
        EtcdMode.Rules.allCases.map { EtcdMode.Record(hasV3: hasV3, rules: $0) }
    }

    private func mode(
        _ rules: EtcdMode.Rules = .undecided, hasV3: Bool = false,
        _ change: (inout EtcdMode.Start) -> Void = { _ in }
    ) -> EtcdMode {
        var start = EtcdMode.Start()
        change(&start)
        return EtcdMode(start, EtcdMode.Record(hasV3: hasV3, rules: rules))
    }

    @Test(arguments: records) func aRecordIsReadAsWritten(record: EtcdMode.Record) {
        #expect(EtcdMode.Record("\(record)\n") == record)
        #expect(EtcdMode.Record("\(record) later=1") == record)
        for cut in 0..<"\(record)".count {
            #expect(EtcdMode.Record(String("\(record)".prefix(cut))) == nil)
        }
    }

    @Test(arguments: records, [nil, Compatibility.etcd2, .etcd3])
    func noRecordOrSettingOpensWhatASignCloses(record: EtcdMode.Record, setting: Compatibility?) {
        let byFlag = mode(record.rules) {
            ($0.setting, $0.flag, $0.decisiveFlag) = (setting, "f", "f")
        }
        let byData = mode(record.rules) { ($0.setting, $0.database) = (setting, "db") }
        #expect(byFlag.followsEtcd3 && byData.followsEtcd3)
        #expect(byFlag.settled(trustsAuthority: true).rules >= max(record.rules, .etcd3))
        #expect(byData.settled(trustsAuthority: false).rules == .formerEtcd3)
        #expect(!mode(record.rules) { $0.setting = setting }.hasCommonNamesForV2)
    }

    @Test func aGuessedRecordGivesNoCallerMoreRights() {
        var guessed = mode(.etcd3) { ($0.flag, $0.setting) = ("--logger", .etcd2) }
        guessed.isRecordGuessed = true
        #expect(guessed.followsEtcd3 && !guessed.hasCommonNamesForV2)
        #expect(EtcdMode.Report("\(guessed.report)") == .guess(guessed.record))
    }

    @Test func aFlagForTheLogDecidesOnlyUntilCallersRelyOnTheRules() {
        let first = mode { $0.flag = "--logger" }
        #expect(first.followsEtcd3 && mode(first.settled(trustsAuthority: true).rules).followsEtcd3)
        let open = mode().settled(trustsAuthority: true).rules
        #expect(!mode(open) { $0.flag = "--logger" }.followsEtcd3)
        let plain = mode().settled(trustsAuthority: false).rules
        #expect(mode(plain) { $0.flag = "--logger" }.followsEtcd3)
        #expect(!mode(.formerEtcd3) { $0.setting = .etcd2 }.followsEtcd3)
    }

    @Test func aNewClusterHasOnlyTheVersionOfEtcd3() {
        let new = mode(hasV3: true)
        #expect(new.versionForm(usesV3: false) == .etcd3 && new.healthForm(usesV3: false) == .etcd2)
        #expect(!new.followsEtcd3 && new.limitsForms && new.isLenient)
        #expect(mode(hasV3: true) { $0.setting = .etcd2 }.versionForm(usesV3: true) == .etcd2)
        #expect(mode(hasV3: true) { $0.servesV3 = false }.versionForm(usesV3: false) == .etcd2)
        let old = mode { $0.flag = "--enable-v2" }
        #expect(old.versionForm(usesV3: false) == .etcd2 && old.versionForm(usesV3: true) == .etcd3)
    }
}
