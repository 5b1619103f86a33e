import GRPCServer
import NIOCore
import ProcessSupport
import Testing
import V3Model

/// Returns the code of the status that `body` throws.
func code(of body: () throws -> Any?) -> UInt8? {
    #expect(throws: V3Error.self) { try body() }?.code
}

@Suite struct CallTests {
    @Test(arguments: [0, 1, 16_379, 16_380, 100_000, 2 << 20])
    func aMessageOfAnySizeComesBack(size: Int) throws {
        try TestServer.with { _, client throws in
            let pattern = (0..<251).map { UInt8($0) }
            var message: [UInt8] = []
            while message.count < size { message += pattern.prefix(size - message.count) }
            #expect(try client.call("/test/Echo", bytes: message) == message)
        }
    }

    @Test func aStatusKeepsItsText() throws {
        try TestServer.with { _, client throws in
            let message = " 100% größer\n "
            #expect(throws: V3Error(code: 9, message: message)) {
                try client.call("/test/Fail", bytes: bytes(message))
            }
        }
    }

    @Test func unknownPathsGetCode12() throws {
        let messages = [
            "/test/Ecko": "unknown method Ecko for service test", "/a/B": "unknown service a",
            "/": "malformed method name: \"/\"",
        ]
        try TestServer.with { _, client throws in
            for (path, message) in messages {
                #expect(throws: V3Error(code: 12, message: message)) {
                    try client.call(path, bytes: [])
                }
            }
        }
    }

    @Test(arguments: [
        (":authority", "#initially=[http://127.0.0.1:2379]"), (":authority", "http://h:2379"),
        (":authority", "/run/etcd.sock"), (":authority", "root@h"), (":authority", ""),
        ("te", "gzip"), ("user-agent", " padded "), ("grpc-encoding", ""),
    ])
    func takesTheHeadersThatGoTakes(name: String, value: String) throws {
        try TestServer.with { _, client throws in
            client.metadata[name] = value
            #expect(try client.call("/test/Echo", bytes: [1]) == [1])
        }
    }

    @Test(arguments: [("token", "a\r\nb"), ("a b", "c"), (":status", "200")])
    func aMalformedHeaderResetsOnlyItsStream(name: String, value: String) throws {
        try TestServer.with { _, client throws in
            client.metadata[name] = value
            #expect(throws: GRPCClientError.reset(1)) { try client.call("/test/Echo", bytes: []) }
            client.metadata = [:]
            #expect(try client.call("/test/Echo", bytes: [1]) == [1])
        }
    }

    @Test(arguments: [
        ("content-type", "application/json", "415"),
        ("content-type", "application/grpc-web", "415"),
        (":method", "PUT", "405"), ("content-type", "application/grpc+proto", "200"),
    ])
    func onlyGRPCIsServed(name: String, value: String, status: String) throws {
        try TestServer.with { _, client throws in
            client.metadata[name] = value
            let stream = try client.start("/test/Echo", bytes: [1])
            #expect(((try? stream.receiveBytes()) == [1]) == (status == "200"))
            #expect(stream.headers[":status"] == status)
        }
    }

    @Test func theTokenHeaderWinsOverAuthorization() throws {
        try TestServer.with { _, client throws in
            #expect(try text(client.call("/test/Metadata", bytes: [])) == "- false")
            client.metadata = ["authorization": "b", "hasleader": "true"]
            #expect(try text(client.call("/test/Metadata", bytes: [])) == "b true")
            client.metadata = ["authorization": "b", "token": "a"]
            #expect(try text(client.call("/test/Metadata", bytes: [])) == "a false")
        }
    }

    @Test func messagesMayBeCutAnywhere() throws {
        let messages = ["", "a", "second", "", "the last"].map(bytes)
        let framed = messages.flatMap { GRPCStream.frame($0) }
        try TestServer.with { server, client in
            for cut in 0...framed.count {
                let chat = try client.open("/test/Chat")
                try chat.send(framed: Array(framed[..<cut]))
                try chat.send(framed: Array(framed[cut...]), isLast: true)
                for message in messages { #expect(try chat.receiveBytes() == message) }
                #expect(try chat.receiveBytes() == nil)
            }
            #expect(server.log["ended"] == framed.count + 1)
        }
    }

    @Test(
        arguments: [[], [0, 0], [0, 0, 0, 0, 2, 1], [2, 0, 0, 0, 0], [1, 0, 0, 0, 0]] as [[UInt8]])
    func brokenFramingGetsCode13(framed: [UInt8]) throws {
        try TestServer.with { _, client throws in
            let stream = try client.open("/test/Echo")
            try stream.send(framed: framed, isLast: true)
            #expect(code { try stream.receiveBytes() } == 13)
        }
    }

    /// 2000 times "a".
    private static let gzipped: [UInt8] = [
        31, 139, 8, 0, 0, 0, 0, 0, 2, 3, 75, 76, 28, 5, 163, 96, 20, 140, 130, 81, 48, 10, 70, 193,
        80, 7, 0, 57, 62, 19, 168, 208, 7, 0, 0,
    ]

    @Test(arguments: [2000, 1999])
    func gzipIsDecompressedUpToTheLimit(limit: Int) throws {
        try TestServer.with {
            $0.messageBytesMax = limit
        } body: { _, client throws in
            func echo(_ bytes: [UInt8]) throws -> [UInt8]? {
                let stream = try client.open("/test/Echo")
                try stream.send(framed: GRPCStream.frame(bytes, isCompressed: true), isLast: true)
                return try stream.receiveBytes()
            }
            client.metadata["grpc-encoding"] = "gzip"
            if limit == 2000 {
                #expect(try echo(Self.gzipped) == Array(repeating: 97, count: 2000))
            } else {
                #expect(code { try echo(Self.gzipped) } == 8)
            }
            #expect(code { try echo(Array(Self.gzipped.prefix(12))) } == 13)
            client.metadata["grpc-encoding"] = "snappy"
            #expect(code { try echo([]) } == 12)
        }
    }

    @Test func aDeadlineGivesCode14IfTheWriteMayStillCommit() throws {
        try TestServer.with { _, client throws in
            client.metadata["grpc-timeout"] = "99999999H"
            let patient = try client.start("/test/Hold", bytes: [])
            client.metadata["grpc-timeout"] = "300m"
            let write = try client.start("/test/Hold", bytes: bytes("write"))
            client.metadata["grpc-timeout"] = "20000u"
            #expect(code { try client.call("/test/Hold", bytes: []) } == 4)
            #expect(code { try write.receiveBytes() } == 14)
            client.metadata["grpc-timeout"] = "1x"
            #expect(code { try client.call("/test/Echo", bytes: []) } == 13)
            client.metadata = [:]
            _ = try client.call("/test/Release", bytes: [])
            #expect(try patient.receiveBytes() == bytes("released"))
        }
    }

    @Test func aHandlerEndsOnceHoweverItsCallEnds() throws {
        try TestServer.with { server, client in
            let other = try GRPCClient(port: server.port)
            let streams = try [client.open("/test/Chat"), other.open("/test/Chat")]
            for stream in streams {
                try stream.send(bytes: [1])
                #expect(try stream.receiveBytes() == [1])
            }
            streams[0].cancel()
            other.close()
            try server.log.wait(for: 2, "ended")
            try server.stop().wait()
            #expect(server.log["ended"] == 2)
        }
    }

    @Test func piecesOfTheWrongSizeResetTheStream() throws {
        try TestServer.with { _, client throws in
            #expect(throws: GRPCClientError.reset(2)) { try client.call("/test/Short", bytes: []) }
        }
    }

    @Test func healthKnowsOnlyTheEmptyName() throws {
        try TestServer.with { server, client in
            #expect(try client.call("/grpc.health.v1.Health/Check", bytes: []) == [8, 1])
            #expect(
                code { try client.call("/grpc.health.v1.Health/Check", bytes: [10, 1, 97]) } == 5)
            #expect(code { try client.call("/grpc.health.v1.Health/Check", bytes: [10, 9]) } == 13)
            let watch = try client.start("/grpc.health.v1.Health/Watch", bytes: [])
            #expect(try watch.receiveBytes() == [8, 1])
            _ = server.stop()
            #expect(try watch.receiveBytes() == [8, 2])
            #expect(code { try watch.receiveBytes() } == 14)
        }
    }

    @Test func aStopEndsStreamsAndLetsResponsesFinish() throws {
        try TestServer.with { server, _ in
            // The last window fits into the socket, so the server need not wait for a stalled test.
            let client = try GRPCClient(port: server.port, windowBytes: 16 << 10)
            defer { client.close() }
            let chat = try client.open("/test/Chat")
            let large = try client.start("/test/Large", bytes: bytes("300000"))
            _ = try client.call("/test/Echo", bytes: [])
            let stopped = server.stop()
            // The client has not read the GOAWAY, and learns that this call never started.
            try server.log.wait(for: 1, "ended")
            #expect(throws: GRPCClientError.reset(7)) { try client.call("/test/Echo", bytes: []) }
            #expect(code { try chat.receiveBytes() } == 14)
            #expect(try large.receiveBytes()?.count == 300_000)
            try client.wait()
            #expect(client.goAway?.code == 0)
            try stopped.wait()
        }
    }
}
