/// Gives `KvctlCommands` and `EtcdctlCommands` their access to the terminal and to other programs.
///
/// `Console` has the standard streams, `Exit` ends a command with a code, `Password` prompts
/// without echo, `InputFile` reads what a user names, and `ChildProcess` runs a program.
package enum CommandSupport {}
