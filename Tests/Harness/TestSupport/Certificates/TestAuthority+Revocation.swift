extension TestAuthority {
    /// Revokes certificates, and returns the path of the list of all revoked ones, in PEM.
    package func revoke(_ certificates: [Issued]) throws -> String {
        let command = ["ca", "-config", "ca.cnf", "-cert", "ca.pem", "-keyfile", "ca.key"]
        for issued in certificates {
            try Self.openssl(command + ["-revoke", issued.certificate], in: folder)
        }
        try Self.openssl(command + ["-gencrl", "-crldays", "30", "-out", "crl.pem"], in: folder)
        return "\(folder)/crl.pem"
    }
}
