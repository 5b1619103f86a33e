/// The parts of tests and benchmarks that import nothing of kvd, so that they build at once.
///
///     Processes/      starts other programs
///     Members/        the command line of a member
///     Sockets/        system calls on sockets, and free ports
///     Relay/          faults and delays between members
///     HTTP/           a blocking HTTP/1.1 client
///     Fixtures/       the files of `Fixtures`, and temporary folders
///     Certificates/   a certificate authority
package enum TestSupport {}
