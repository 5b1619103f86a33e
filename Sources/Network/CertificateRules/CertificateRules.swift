/// The rules for certificates that the server and the client share, so that both accept the same
/// files.
///
///     PEMFile            the certificates and keys in a file, however it was saved
///     HostPattern        whether a name in a certificate covers a host
///     acceptKeysOfGo     the kinds of keys that the other side may have
package enum CertificateRules {}
