import MemberEngine
import NIOCore
import RouteServer
import V2Store

/// Changes of users and roles, which take several steps.
extension V2Connection {
    func resume(hash: [UInt8]?, number: UInt32) {
        guard authChange?.number == number else { return }
        proceed { server.proceed(&$0, hash: hash, ticket: $1) }
        http.advance()
    }

    func proceed(_ step: (inout PendingAuthChange, Ticket) -> Answer?) {
        guard let number = authChange?.number, var change = authChange?.change else { return }
        let answer = step(&change, http.ticket(number))
        authChange = (number, change)
        guard let answer else { return http.didPropose(number) }
        authChange = nil
        http.release()
        send(answer, number)
    }
}
