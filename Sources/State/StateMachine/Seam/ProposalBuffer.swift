internal import ProtoWire
internal import RaftModel
internal import V3Model

/// The bytes of the proposals that go from one thread to the engine together. The sender encodes
/// them, and the usual ones need no memory of their own.
package struct ProposalBuffer: Sendable {
    /// Stands for one proposal of a buffer.
    ///
    /// `@unchecked Sendable`: `whole` holds no command that borrows bytes.
    package struct Item: @unchecked Sendable {
        fileprivate enum Form {
            case v2(Range<Int>, timeToLive: Int64?)
            case v3(Range<Int>, headerBytes: Int, fixedBytes: Int)
            indirect case largeV2(Request, timeToLive: Int64?)
            indirect case whole(Proposal)
        }

        fileprivate let form: Form
    }

    /// A larger proposal keeps its own memory, because a buffer that grows copies its content.
    private static let itemBytesMax = 16 << 10
    private static let reservedBytesMax = 1 << 20

    private var bytes: [UInt8] = []
    private var expectedBytes = 0

    package init() {}

    /// Returns the content. The buffer is then empty, and expects as much again.
    package mutating func take() -> ProposalBuffer {
        var next = ProposalBuffer()
        next.expectedBytes = min(bytes.count, Self.reservedBytesMax)
        return exchange(&self, with: next)
    }

    package mutating func add(_ proposal: Proposal) -> Item {
        switch proposal.command {
        case .v2(let request):
            let (size, timeToLive) = (request.encodedSize, proposal.timeToLive)
            guard size <= Self.itemBytesMax else {
                return Item(form: .largeV2(Request(request), timeToLive: timeToLive))
            }
            let range = append(size) { request.encode(into: &$0) }
            return Item(form: .v2(range, timeToLive: timeToLive))
        case .v3(let entry):
            guard let fixedBytes = proposal.fixedBytes, proposal.v3BytesCount <= Self.itemBytesMax,
                entry.header.id == 0
            else { return Item(form: .whole(proposal)) }
            let range = append(proposal.v3BytesCount) { entry.encode(to: &$0) }
            let headerBytes = entry.header.encodedSize
            return Item(form: .v3(range, headerBytes: headerBytes, fixedBytes: fixedBytes))
        case .v3Switch: return Item(form: .whole(proposal))
        case .encodedV3: preconditionFailure("only the engine gets what a buffer has encoded")
        }
    }

    private mutating func append(_ size: Int, _ encode: (inout WireWriter) -> Void) -> Range<Int> {
        if bytes.isEmpty { bytes.reserveCapacity(max(size, expectedBytes)) }
        let range = bytes.count..<bytes.count + size
        bytes += repeatElement(0, count: size)
        bytes.withUnsafeMutableBytes {
            var writer = WireWriter(UnsafeMutableRawBufferPointer(rebasing: $0[range]))
            encode(&writer)
        }
        return range
    }

    /// - Parameter item: must be of this buffer.
    package func withProposal(_ item: Item, _ body: (Proposal) -> Void) {
        switch item.form {
        case .v2(let range, let timeToLive):
            bytes.withUnsafeBytes {
                guard let request = try? RequestView.decode(.init(rebasing: $0[range])) else {
                    return assertionFailure("`add` has encoded it")
                }
                body(Proposal(.v2(request), timeToLive: timeToLive))
            }
        case .v3(let range, let headerBytes, let fixedBytes):
            bytes.withUnsafeBytes {
                let entry = UnsafeRawBufferPointer(rebasing: $0[range])
                body(Proposal(encodedV3: entry, headerBytes: headerBytes, fixedBytes: fixedBytes))
            }
        case .largeV2(let request, let timeToLive):
            request.withView { body(Proposal(.v2($0), timeToLive: timeToLive)) }
        case .whole(let proposal): body(proposal)
        }
    }
}
