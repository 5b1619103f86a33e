# Sourced by Scripts/testing.sh: builds and runs under a sanitizer.

# sanitize NAME: sets build_flags and the environment for tsan, asan or nothing. Each sanitizer has a build
# folder of its own. Reports go to files, as tests rarely read the output of the processes that they start:
# see require_no_reports.
sanitize() {
    build_flags=("${debug_settings[@]}")
    [ -n "$1" ] || return 0
    reports=$root/.build/$1-reports
    mkdir -p "$reports"
    rm -f "$reports"/*
    export KVD_SANITIZER=$1
    # Everything takes several times as long.
    export KVD_PATIENCE=${KVD_PATIENCE:-5}
    case $1 in
        tsan)
            build_flags+=(--scratch-path "$root/.build/tsan" --sanitize thread)
            mkdir -p "$root/.build/tsan"
            clang -O2 -shared -fPIC "$root/Scripts/tsan-mutex.c" -o "$root/.build/tsan/mutex.so" -ldl ||
                fail "Scripts/tsan-mutex.c does not compile: is the clang that comes with Swift on PATH?"
            export LD_PRELOAD="$root/.build/tsan/mutex.so${LD_PRELOAD:+:$LD_PRELOAD}"
            # By default each program sleeps for a second at its exit, and keys expire between two commands.
            export TSAN_OPTIONS="suppressions=$root/Scripts/tsan-suppressions.txt:history_size=4:atexit_sleep_ms=0:log_path=$reports/report${TSAN_OPTIONS:+:$TSAN_OPTIONS}"
            ;;
        asan)
            build_flags+=(--scratch-path "$root/.build/asan" --sanitize address)
            # Swift's runtime keeps some memory until the process ends, which is no leak.
            export ASAN_OPTIONS="detect_leaks=0:log_path=$reports/report${ASAN_OPTIONS:+:$ASAN_OPTIONS}"
            ;;
    esac
}

# require_no_reports: fails, and prints the reports, if there are any of the tests or of their processes.
require_no_reports() {
    local report
    [ -n "${reports:-}" ] || return 0
    compgen -G "$reports/report.*" >/dev/null || return 0
    for report in "$reports"/report.*; do
        say "--- $report"
        cat "$report" >&2
    done
    fail "the sanitizer has reported faults (above, and in $reports)"
}
