// This header includes no other, because Swift would take the system's types for this module's.
#pragma once

/// Writes the rest of the file `source` to `target` in the gzip format, and closes neither.
/// Returns 0, or -1 if a read or a write fails.
int kvd_gzip(int source, int target);
