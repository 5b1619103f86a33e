internal import V3Model

extension Compare {
    func holdsForSingleKey(in view: RevisionView) -> Bool {
        assert(range.isSingleKey)
        return view.find(key).map(holds(for:)) ?? holdsForMissingKey
    }

    var holdsForMissingKey: Bool { target != .value && holds(for: KeyValue()) }

    func holds(for kv: KeyValue) -> Bool {
        let order = kv.withFields(order)
        return switch result {
        case .equal: order == 0
        case .notEqual: order != 0
        case .greater: order > 0
        case .less: order < 0
        case .unknown: true
        }
    }

    /// Returns a negative number, zero or a positive number if the target is less than, equal to or
    /// greater than the operand.
    private func order(of fields: KeyValue.Fields) -> Int {
        func order(_ left: Int64, _ right: Int64) -> Int {
            left < right ? -1 : left > right ? 1 : 0
        }
        return switch (target, operand) {
        case (.value, .value(let value)): value.withKey { ByteOrder.compare(fields.value, $0) }
        case (.value, _): fields.value.count
        case (.version, .version(let number)): order(fields.version, number)
        case (.version, _): order(fields.version, 0)
        case (.create, .createRevision(let number)): order(fields.createRevision, number)
        case (.create, _): order(fields.createRevision, 0)
        case (.mod, .modRevision(let number)): order(fields.modRevision, number)
        case (.mod, _): order(fields.modRevision, 0)
        case (.lease, .lease(let number)): order(fields.lease, number)
        case (.lease, _): order(fields.lease, 0)
        case (.unknown, _): 0
        }
    }
}
