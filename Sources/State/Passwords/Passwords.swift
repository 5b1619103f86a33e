/// Passwords, for the users of both APIs.
///
///     Authorization ─▶ BasicCredentials ─▶ CredentialCache ── known ──▶ verdict
///                                               │ unknown                  ▲
///                                               ▼                          │
///                                         PasswordWorker ─▶ PasswordHash ──┘
///
/// `PasswordHash` is slow on purpose, so event loops leave it to the worker's thread.
/// `PasswordChecker` joins cache and worker for callers on any thread.
package enum Passwords {}
