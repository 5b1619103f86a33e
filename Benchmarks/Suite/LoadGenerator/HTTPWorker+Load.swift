import TestSupport

extension HTTPWorker {
    // MARK: Sending

    /// Sends due requests, one at a time, to the connections that have room.
    ///
    /// In a closed loop this matters only at the start. Later each answer triggers the next
    /// request.
    mutating func sendDue(now: Nanoseconds) {
        guard let due = share.nextDue, due <= now, hasRoom else { return }
        guard share.isOpenLoop else {
            if share.inFlightCount == 0 { for load in loads { fill(load, now: now) } }
            return
        }
        var fruitless = 0
        while fruitless < loads.count, let due = share.nextDue, due <= now {
            let load = loads[cursor]
            cursor = cursor + 1 == loads.count ? 0 : cursor + 1
            if load.hasRoom {
                fill(load, now: now, countMax: 1)
                fruitless = 0
            } else {
                fruitless += 1
            }
        }
    }

    /// Renders and sends requests while they are due and the connection accepts them.
    mutating func fill(_ load: LoadConnection, now: Nanoseconds, countMax: Int = .max) {
        var count = 0
        while load.hasRoom, share.isSending {
            var length = 0
            let wasEmpty = load.inFlight.isEmpty
            while !load.inFlight.isFull, count < countMax, let intended = share.takeDue(now: now) {
                let (operation, key) = workload.next()
                let template = load.templates[operation.rawValue]
                length += template.render(
                    key: key, stamp: intended,
                    into: UnsafeMutableRawBufferPointer(rebasing: sendRoom[length...]))
                load.inFlight.push(InFlightQueue.Request(operation, intended: intended))
                share.inFlightCount += 1
                count += 1
                if sendRoom.count - length < template.sizeBytes { break }
            }
            if length == 0 { return }
            if wasEmpty { load.link.lastProgress = now }
            share.recorder.bytesSent += length
            let bytes = UnsafeRawBufferPointer(rebasing: sendRoom[..<length])
            guard load.link.send(bytes, poller) else {
                return lose(load, .connectionLost, now: now)
            }
        }
    }

    // MARK: Receiving

    mutating func handle(_ event: Poller.Event, _ load: LoadConnection) {
        let link = load.link
        if case .connecting = link.phase {
            let now = MonotonicClock.now()
            guard finishConnecting(link, now: now) else {
                return lose(load, .connectionLost, now: now)
            }
            return fill(load, now: now)
        }
        guard link.isOpen else { return }
        if event.isWritable, link.isBlocked {
            guard link.sendRest(poller) else {
                return lose(load, .connectionLost, now: MonotonicClock.now())
            }
            if !link.isBlocked { fill(load, now: MonotonicClock.now()) }
        }
        if event.isReadable { receive(load) }
    }

    /// Returns whether the link is open.
    mutating func finishConnecting(_ link: Link, now: Nanoseconds) -> Bool {
        if let code = link.finishConnecting(poller, now: now) {
            openingError = openingError ?? .noConnection(link.endpoint, errnoText(code))
            return false
        }
        if link.openCount > 1 { share.recorder.reconnectCount += 1 }
        return true
    }

    private mutating func receive(_ load: LoadConnection) {
        let received = load.link.receive(into: receiveRoom)
        let now = MonotonicClock.now()
        switch received {
        case .nothing: break
        case .ended, .failed: lose(load, .connectionLost, now: now)
        case .bytes(let count):
            let bytes = UnsafeRawBufferPointer(rebasing: receiveRoom[..<count])
            guard take(bytes, load, now: now) else { return }
            fill(load, now: now)
        }
    }

    /// Records every answer that ends in `bytes`. Returns false if the connection was closed.
    private mutating func take(
        _ bytes: UnsafeRawBufferPointer, _ load: LoadConnection, now: Nanoseconds
    ) -> Bool {
        let link = load.link
        link.lastProgress = now
        var position = 0
        // A local copy avoids an exclusivity check for each access to the class's property.
        var parser = link.parser
        do throws(MessageParser.Malformed) {
            while true {
                switch try parser.next(bytes, &position) {
                case .needMore:
                    link.parser = parser
                    if position < bytes.count {
                        link.keep(UnsafeRawBufferPointer(rebasing: bytes[position...]))
                    }
                    share.recorder.bytesReceived += position
                    return true
                case .head(let status): load.status = status
                case .body: break
                case .end:
                    guard let request = load.inFlight.pop() else {
                        throw MessageParser.Malformed(description: "an answer to nothing")
                    }
                    answered(request, load.status, now: now)
                    if parser.closesConnection {
                        lose(load, .connectionLost, now: now, retryAt: now)
                        return false
                    }
                }
            }
        } catch {
            lose(load, .malformedAnswer, now: now)
            return false
        }
    }

    private mutating func answered(
        _ request: InFlightQueue.Request, _ status: Int, now: Nanoseconds
    ) {
        share.inFlightCount -= 1
        if share.recorder.answered(request, status: status, now: now) {
            share.successCount += 1
        } else {
            share.failureCount += 1
        }
    }

    /// Closes a connection and records its unanswered requests as failures.
    mutating func lose(
        _ load: LoadConnection, _ failure: Failure, now: Nanoseconds, retryAt: Nanoseconds? = nil
    ) {
        while let request = load.inFlight.pop() {
            share.inFlightCount -= 1
            share.failureCount += 1
            share.recorder.failed(failure, request)
        }
        load.link.close(retryAt: retryAt ?? now + Self.reconnectPause)
    }
}
