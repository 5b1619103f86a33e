/// The tokens by which a client of the v3 API shows who it is.
///
///     --auth-token   token              a member knows it by
///     simple         SimpleToken        a Login in the log, and its age: TokenAges
///     jwt,…          WebToken           its signature: WebTokenKey
///
/// A process has one `Authenticator`, and each event loop a `TokenVerifier`. Clocks are parameters.
package enum V3Identity {}
