// Replaces libc's setpriority, which libdispatch calls for each of its threads and has no setting
// to avoid. Only programs link this target, because a library must not change its callers' libc.
