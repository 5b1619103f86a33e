/// Starts other programs, for the benchmarks and the tests.
///
///     Invocation ─┬─ run ──▶ Invocation.Outcome    to its end or a deadline, with its output
///                 └─ start ─▶ ChildProcess         in the background, until it is released
///
/// A child has a process group of its own, no blocked signals, and only its three standard
/// descriptors. So it behaves the same whichever thread starts it, and keeps no port or lock of
/// its parent.
///
/// Foundation's `Process` passes on the signal mask of the starting thread, and waits without a
/// deadline.
package enum Processes {}
