#ifndef C_ALLOCATIONS_H
#define C_ALLOCATIONS_H

// Counts the allocations of a process by replacing malloc. Only kvd-fuzz and the micro-benchmarks
// link it. AddressSanitizer and ThreadSanitizer replace malloc themselves, so it uses their hooks.

/// The number of allocations since the start.
long kvd_allocation_count(void);

/// Bytes that are allocated now.
long kvd_allocated_bytes(void);

/// The most bytes that were allocated at once since the last call of `kvd_allocated_peak_restart`.
long kvd_allocated_peak(void);

void kvd_allocated_peak_restart(void);

#endif
