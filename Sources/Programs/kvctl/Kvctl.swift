internal import Glibc
internal import KVCommands

/// `kvctl`, and etcdctl 2.3.8 when it is called `etcdctl`. Hands its command line over as it is.
@main
enum Kvctl {
    static func main() async {
        let words = CommandLine.unsafeArgv
        let arguments = (0..<Int(CommandLine.argc)).compactMap { index in
            words[index].map { word in
                CommandWord(bytes: Array(UnsafeRawBufferPointer(start: word, count: strlen(word))))
            }
        }
        exit(await KVCommands.run(arguments))
    }
}
