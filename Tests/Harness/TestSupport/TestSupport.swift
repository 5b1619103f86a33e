/// What tests and benchmarks need that knows nothing of kvd, so that it builds at once.
///
///     Processes/      starts other programs
///     HTTP/           a blocking HTTP/1.1 client
///     Fixtures/       the files of `Fixtures`, and temporary folders
///     Certificates/   a certificate authority
package enum TestSupport {}
