/// Whole units. An `Int64` of nanoseconds holds 292 years.
extension Duration {
    package var inNanoseconds: Int64 {
        components.seconds * 1_000_000_000 + components.attoseconds / 1_000_000_000
    }

    package var inMilliseconds: Int64 { inNanoseconds / 1_000_000 }
}
