/// Threads, locks, clocks, the heap, and the random numbers of tests and simulations.
///
///     MachineClock, WallClock       time since boot, monotonic time, time of day
///     ClosureSlot                   a callback that threads share
///     WorkerThread, SerialWorker    a thread; a thread that runs jobs in order
///     WorkerPool, JobQueue          threads that share the jobs of one owner
///     SideThread                    runs a rare job, also at the thread limit
///     SleepingLock                  a lock with a condition to wait for
///     Heap, HeapTrimPolicy          free memory of malloc, and when to return it
///     MainHeap                      the heap that holds the keys, and threads that use it
///     HeapPrefaulter                maps the pages of a growing heap on another thread
///     ControlGroup, Processors      the limits of a container
///     MemoryLimit, AddressSpace     the limit of a flag, the cgroup or ulimit
///     MemoryMeter                   the memory in use, against that limit
///     MemoryCeiling                 ends a load before that limit
///     InheritedState                an ignored SIGCHLD, a seccomp filter, and ulimits
///     ProcessStart                  starts a child process
///     SplitMix64                    random numbers from a seed
///
/// `StorageIO` has the access to files. It re-exports this module.
package enum Platform {}
