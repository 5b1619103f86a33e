// Keeps Dispatch from crashing a program that has no free file descriptor, or no /proc.
//
// While jobs wait for a thread, Dispatch opens /proc/ID/stat of each of its threads once a second,
// and traps if that fails. No setting turns this off, and Swift's tasks run on the same threads.
// A program that depends on this target has its own open(), which turns that failure into a failed
// read. Dispatch then counts the thread as blocked. No code imports this target.
