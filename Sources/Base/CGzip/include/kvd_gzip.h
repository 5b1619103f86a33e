// This header includes no other, because Swift would take the system's types for this module's.
#pragma once

/// Writes the rest of the file `source` to `target` in the gzip format, and closes neither.
/// Returns 0, or -1 if a read or a write fails.
int kvd_gzip(int source, int target);

/// Decompresses one gzip member that is all of `source`. Returns the number of bytes written to
/// `target`, -1 if `source` is anything else, or -2 if the result is larger than `capacity`.
long kvd_gunzip(const void *source, unsigned count, void *target, unsigned capacity);
