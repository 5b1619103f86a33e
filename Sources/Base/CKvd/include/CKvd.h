// What kvd needs from the machine and Swift cannot say, or cannot say fast enough.
//
// Apart from the functions for the heap, nothing here allocates, blocks (but for the named system
// calls) or keeps state, except the tables of the CRC, which a constructor fills before main. A
// function that wraps a system call returns 0 or the errno, never -1. Another constructor opens
// the standard streams that the parent has closed: see streams.c.
#ifndef KVD_CSYSTEM_H
#define KVD_CSYSTEM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

// CRC-32C (Castagnoli, reflected 0x82F63B78) of `count` bytes rolled on from `crc`, with the
// semantics of Go's crc32.Update: the first call gets 0, each next one the last result.
// SSE4.2 or ARMv8 CRC instructions where the processor has them, tables elsewhere.
uint32_t kvd_crc32c(uint32_t crc, const void *bytes, size_t count);

// The same by tables only, whatever the processor has. For tests.
uint32_t kvd_crc32c_portable(uint32_t crc, const void *bytes, size_t count);

// What becomes of the difference (xor) of two crcs when both are rolled over the same `count`
// bytes, whatever the bytes are. Spares a second crc over bytes that had one already.
uint32_t kvd_crc32c_shift(uint32_t difference, size_t count);

// 1 if kvd_crc32c uses the processor's instruction.
int kvd_crc32c_is_accelerated(void);

// Makes the file at least `size` bytes long, its blocks allocated, the new part reading as zeros.
// A file system that cannot allocate ahead only gets the size. After an error the file is as it was.
int kvd_preallocate(int fd, int64_t size);

// Gives an empty file on btrfs the attribute of `chattr +C`. Has no effect elsewhere.
void kvd_disable_copy_on_write(int fd);

// Whether a write over the file's blocks needs new ones: always on ZFS and bcachefs, on btrfs
// without that attribute, and on btrfs and XFS while a copy or a snapshot shares a block.
bool kvd_copies_on_write(int fd);

// O_DIRECT, which Swift does not import.
extern const int kvd_open_direct;

// Locks the whole file in both ways that servers lock a log: with flock, as etcd 2.x does, and with an
// open-file-description lock (F_OFD_SETLK), as etcd 3.x does. The two do not see each other. Does not wait.
// EWOULDBLOCK: another open file holds one of them; then this one holds neither. A file that is open for
// reading only gets a read lock of the second kind, which still keeps writers out.
int kvd_lock_exclusive(int fd);

// The C name of an errno ("ENOSPC") and its sentence ("No space left on device").
// NULL if the C library does not know it. Both point to constants.
const char *kvd_errno_name(int code);
const char *kvd_errno_text(int code);

// CLOCK_BOOTTIME and CLOCK_MONOTONIC in nanoseconds: the first goes on while the machine sleeps.
int64_t kvd_boottime_nanoseconds(void);
int64_t kvd_monotonic_nanoseconds(void);

// Gives later threads, also those of libraries, a stack of this size.
void kvd_set_thread_stacks(size_t bytes);

// Names the calling thread, as top and gdb show it: 15 bytes at most.
void kvd_name_thread(const char *name);

// Whether a call that sets a priority is safe. A seccomp filter may kill the process for it, as
// systemd's SystemCallFilter=~@resources does. So under a filter it is safe only after the probe.
int kvd_may_set_priorities(void);

// Under a seccomp filter, tries these calls in a child. Call this before other threads exist.
void kvd_probe_priorities(void);

// Lets every other thread go first, on the processor and at the disk. Best effort: where the
// system does not let it, nothing changes.
void kvd_lower_thread_priority(void);

// As above for the disk; of the processor it gets what nobody else wants (SCHED_IDLE).
void kvd_idle_thread_priority(void);

// The number of processors that the calling thread may run on; 0 if the system does not tell.
int kvd_affinity_count(void);

// Where `pattern` begins in `bytes` at or after `from`; `count` if nowhere. Fast over zeros.
size_t kvd_find(const void *bytes, size_t count, size_t from, const void *pattern, size_t size);

// How many bytes are left when all zeros at the end of `bytes` are taken off.
size_t kvd_count_without_trailing_zeros(const void *bytes, size_t count);

// Asks the processor to load what each of the `count` pointers at `pointers` points to, for writing.
void kvd_prefetch_each(const void *pointers, size_t count);

// The same for the first `size` bytes behind each pointer. Null pointers are allowed.
void kvd_prefetch_objects(const void *pointers, size_t count, size_t size);

// What malloc holds and nobody uses, and what is used. Takes time in proportion to the pieces that the
// former is in, and keeps other threads from allocating meanwhile. Both 0 where malloc does not tell.
void kvd_heap_measure(size_t *free_bytes, size_t *used_bytes);

// Gives whole pages of that back to the system, in the middle of the heap too; takes its time likewise.
void kvd_heap_trim(void);

// Gives the heap this much free address space, if that is below 32 MiB. The first call with a size
// only teaches malloc to keep such blocks in its heap.
void kvd_heap_extend(size_t bytes);

// How many heaps malloc spreads threads over, at most; to be said before there are other threads. Nothing
// changes where the environment says it (MALLOC_ARENA_MAX, GLIBC_TUNABLES), or malloc is another one.
void kvd_heap_limit_arenas(int count);

// Whether this thread allocates from the main thread's arena. True before `kvd_heap_limit_arenas`,
// and where malloc does not show it.
bool kvd_heap_is_main(void);

// Makes malloc join small free blocks at once, unless GLIBC_TUNABLES has a setting for them.
void kvd_heap_disable_fast_bins(void);

// Executes this program again, with a cache of `block_count` free blocks for each size and thread.
// Returns if GLIBC_TUNABLES sets that number, as it does the second time, or if it cannot be done.
void kvd_heap_restart_with_cache(int block_count, char *const *arguments);

#endif
