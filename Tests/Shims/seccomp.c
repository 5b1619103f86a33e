// Runs a command under a seccomp filter. With FORBIDS=1 the filter kills a process that sets a
// priority, as systemd's SystemCallFilter=~@resources does. Otherwise it allows every call.
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#define RULE(call)                                   \
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, call, 0, 1), \
        BPF_STMT(BPF_RET | BPF_K, FORBIDS ? SECCOMP_RET_KILL_PROCESS : SECCOMP_RET_ALLOW)

int main(int count, char **words) {
    struct sock_filter rules[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        RULE(SYS_setpriority),
        RULE(SYS_ioprio_set),
        RULE(SYS_sched_setscheduler),
        RULE(SYS_sched_setparam),
        RULE(SYS_sched_setattr),
        RULE(SYS_sched_setaffinity),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    struct sock_fprog filter = {sizeof rules / sizeof *rules, rules};
    if (count > 1 && prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L) == 0 &&
        prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) == 0)
        execvp(words[1], words + 1);
    perror("seccomp");
    return 127;
}
