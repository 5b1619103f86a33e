/// Has what `KvctlCommands` and `EtcdctlCommands` share.
///
/// `Console` has the standard streams, `Exit` ends a command with a code, `Password` prompts
/// without echo, `InputFile` reads what a user names, and `ChildProcess` runs a program.
///
///     KeySpaces/   `KeySpaceChoice`, the rule by which a command uses v2 or v3
///     Locks/       the locks and elections of v3, and the renewal of a TTL
package enum CommandSupport {}
