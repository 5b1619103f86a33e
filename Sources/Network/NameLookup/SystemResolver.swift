internal import Glibc
internal import NIOCore

/// The sources of the shared tables. All functions block.
enum SystemResolver {
    @Sendable static func addresses(of host: String, isKnown: Bool) -> HostTable.Outcome {
        // The C library would cut the name at a zero byte.
        guard !host.isEmpty, !host.utf8.contains(0) else {
            return .failure(LookupError(host, .noSuchHost))
        }
        var hints = addrinfo()
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        var list: UnsafeMutablePointer<addrinfo>?
        let status = getaddrinfo(host, nil, &hints, &list)
        guard status == 0, let list else {
            let code = code(of: status)
            let isLost = isKnown && code == .noSuchHost
            return .failure(LookupError(host, isLost ? confirmLoss(of: host) : code))
        }
        defer { freeaddrinfo(list) }
        let found = sequence(first: list) { $0.pointee.ai_next }.compactMap { address($0.pointee) }
        return found.isEmpty ? .failure(LookupError(host, .noSuchHost)) : .success(found)
    }

    /// With a source behind `dns` in nsswitch.conf, as on RHEL, the C library also reports an
    /// unknown name when no name server answers.
    private static func confirmLoss(of host: String) -> LookupError.Code {
        do throws(DNSError) {
            let records = try DNSResolver(.system()).search(.a, host)
            return records.isEmpty ? .noSuchHost : .failed("its answers contradict each other")
        } catch {
            return error.lookupCode
        }
    }

    private static func code(of status: Int32) -> LookupError.Code {
        guard [EAI_AGAIN, EAI_FAIL, EAI_MEMORY, EAI_SYSTEM].contains(status) else {
            return .noSuchHost
        }
        return .failed(String(cString: gai_strerror(status)).lowercased())
    }

    private static func address(_ info: addrinfo) -> SocketAddress? {
        guard let bytes = UnsafeRawPointer(info.ai_addr) else { return nil }
        return switch info.ai_family {
        case AF_INET: SocketAddress(bytes.loadUnaligned(as: sockaddr_in.self))
        case AF_INET6: SocketAddress(bytes.loadUnaligned(as: sockaddr_in6.self))
        default: nil
        }
    }

    // MARK: Reverse

    /// Returns all names of the hosts file, or else all of DNS, as etcd does. The C library tells
    /// only one name, so it is asked last, for its other sources.
    @Sendable static func names(of text: String, isKnown: Bool) -> LookupTable<String>.Outcome {
        guard let address = try? SocketAddress(ipAddress: text, port: 0) else {
            return .failure(LookupError(text, .noSuchHost))
        }
        var names = names(of: address, inHostsFile: readText("/etc/hosts"))
        var code = LookupError.Code.noSuchHost
        do throws(DNSError) {
            if names.isEmpty { names = try DNSResolver(.system()).names(of: address) }
        } catch {
            code = error.lookupCode
        }
        if names.isEmpty, let name = firstName(of: address) { names = [name] }
        guard !names.isEmpty else { return .failure(LookupError(text, code)) }
        return .success(names.map { ($0.hasSuffix(".") ? $0.dropLast() : $0[...]).lowercased() })
    }

    ///     10.0.0.1   m1.example.com m1   # a comment
    static func names(of address: SocketAddress, inHostsFile text: String) -> [String] {
        text.split(whereSeparator: \.isNewline).flatMap { line -> [String] in
            let words = line.prefix { $0 != "#" }.split(whereSeparator: \.isWhitespace)
            let own = words.first.flatMap { try? SocketAddress(ipAddress: String($0), port: 0) }
            return own == address ? words.dropFirst().map(String.init) : []
        }
    }

    private static func firstName(of address: SocketAddress) -> String? {
        var text = [CChar](repeating: 0, count: Int(NI_MAXHOST))
        let status = address.withSockAddr {
            getnameinfo($0, socklen_t($1), &text, socklen_t(NI_MAXHOST), nil, 0, NI_NAMEREQD)
        }
        guard status == 0 else { return nil }
        return String(decoding: text.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
    }

    /// Returns the first mebibyte of a file, or nothing if it cannot be read.
    static func readText(_ path: String) -> String {
        guard let file = fopen(path, "re") else { return "" }
        defer { fclose(file) }
        return withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 1 << 20) { bytes in
            String(
                decoding: bytes[..<fread(bytes.baseAddress, 1, bytes.count, file)], as: UTF8.self)
        }
    }
}
