# Sourced by Scripts/test and Scripts/prove after setup.sh: installs the tests' packages, builds and runs tests.

. "$(dirname "${BASH_SOURCE[0]}")/sanitizers.sh"

# The output of the last group of tests, and the list of all that failed.
log=$(mktemp)
failures=$(mktemp)
trap 'rm -f "$log" "$failures"' EXIT

# Set by `under`: the words before the command of the tests, and their description.
conditions=()
conditions_text=

# Suites that take minutes each. Only Scripts/prove runs them.
long_suites='SimulationTests|FuzzingTests|ChaosTests|AbuseTests|SoakTests|DifferentialTests|KvctlTests'
# Tests of the parts that take as long as all others together: the step `thorough` of Scripts/prove.
long_tests='aPathOfAHundredThousandNames|realSmallDisk|hostileBytesNeverTrap|hostileJSONNeverTraps'
long_tests+='|noStorm|crashesBeforeEveryCall|holdsWhatASortedArrayHolds|answersAsTheReference|thereAndBack'
long_tests+='|randomCrashes|everyByteOfAClosedLog|agreesWithAStart'
# Tests of whole processes in Scripts/test. The others are the step `processes` of Scripts/prove.
main_processes='^EndToEndTests\.(QuickStartTests|MemberChangeTests|SnapshotTests|ScriptHelpTests'
main_processes+='|EarlyMessageTests|ManyConnectionsTests|KillTests/allThreeAtOnce|EtcdDirTests/etcd3s'
main_processes+='|ClosingTests/theLastAnswer|StalledMemberTests|WallTimeTests|Etcd3ClusterTests'
main_processes+='|HeapTuningTests|MainHeapTests|Etcd3AccessTests|ForgottenForceTests|SandboxTests'
main_processes+='|ProbeTests|ListenerTests|MountedDiskTests|ConfigurationFileTests|MemoryLimitTests)'

# install_promtool: Prometheus's checker of alerts, without the server and its service.
install_promtool() {
    command -v promtool >/dev/null && return
    local folder status=0
    folder=$(mktemp -d)
    (
        cd "$folder"
        apt-get download prometheus || { apt-get update && apt-get download prometheus; }
        dpkg -x prometheus_*.deb . && install usr/bin/promtool /usr/local/bin
    ) >/dev/null 2>&1 || status=$?
    rm -rf "$folder"
    return $status
}

# narrow_package ARGUMENTS...: if the arguments are one filter for one test target, tells Package.swift so.
narrow_package() {
    [[ $# = 2 && $1 = --filter && $2 =~ ^\^?([A-Za-z0-9]+Tests)($|[\\./][^|]*$) ]] || return 0
    local name=${BASH_REMATCH[1]}
    [ -d "$root/Tests/$name" ] || return 0
    # Without ^, the filter also selects suites of that name in other targets.
    [[ $2 = ^* ]] || ! grep -rqE "(struct|class|enum) \w*$name" "$root"/Tests/*Tests --exclude-dir="$name" || return 0
    export KVD_ONLY_TESTS=$name
}

# prepare_tests SANITIZER: SANITIZER is tsan, asan or nothing.
prepare_tests() {
    require_swift
    require_packages
    # The lz4 tool checks snapshots. Its test is skipped without it.
    apt_install lz4 >/dev/null 2>&1 || say "skipped: lz4 could not be installed: one test"
    # A DNS server for discovery.
    apt_install dnsmasq-base >/dev/null 2>&1 ||
        say "skipped: dnsmasq could not be installed: no tests of DNS"
    # etcd and etcdctl, for comparisons.
    install_etcd >/dev/null 2>&1 ||
        say "skipped: etcd 3.4 could not be installed: no differential test, none with etcd or etcdctl"
    install_promtool || say "skipped: promtool could not be installed: no test of the alerts"
    # openssl makes certificates, and curl is a client with TLS.
    apt_install openssl curl || fail "openssl and curl could not be installed (see above)"
    # ip and tc make the link of Scripts/under, which says so if they are missing.
    apt_install iproute2 >/dev/null 2>&1 || true
    cd "$root"
    sanitize "$1"
    quietly "building kvd and its tests (debug${1:+, $1})" swift build --build-tests "${build_flags[@]}"
    # What `swift test` runs, without its start and its lock.
    programs=$root/.build/${1:+$1/}debug
    runner=("$programs/kvdPackageTests.xctest" --testing-library swift-testing)
}

# run_tests WHAT ARGUMENTS...: runs the tests that the arguments of `swift test` choose. If some fail, shows
# their output and notes them for report_failures.
run_tests() {
    local what=$1$conditions_text start=$SECONDS status=0
    shift
    say "$what"
    "${conditions[@]}" "${runner[@]}" "$@" >"$log" 2>&1 || status=$?
    if [ $status = 0 ]; then
        say "  $(sed -nE 's/.*(Test run with .*) passed after.*/\1/p' "$log" | tail -n 1), $((SECONDS - start)) s"
    else
        grep -avE '(Test|Suite) .* (started|passed after [0-9.]+ seconds)\.$' "$log" >&2 || true
        { echo "$what"; failed_tests "$status"; } >>"$failures"
    fi
    require_no_reports
}

# failed_tests STATUS: lists each place at which a test of the last group failed.
failed_tests() {
    sed -nE 's/.* Test ([^ ]+|".*") recorded an issue.* at ([A-Za-z0-9+]+\.swift:[0-9]+):[0-9]+: .*/    \2  \1/p' \
        "$log" | sort -u
    grep -aq 'Test run with .* failed after' "$log" || echo "    the test program ended early, with status $1"
}

# Ends the script with the list of what failed, if anything did.
report_failures() {
    [ -s "$failures" ] || return 0
    say ''
    say "error: these failed (their output is above):"
    sed 's/^/  /' "$failures" >&2
    exit 1
}

# The tests of the parts.
run_parts() {
    local name
    for name in ${long_tests//|/ }; do
        grep -rqE "func \w*$name" Tests || fail "no test is called $name: mend long_tests in Scripts/testing.sh"
    done
    local sockets='PeerTransportTests|GRPCServerTests|TLSTests|DiscoveryTests|ProxyTests'
    local servers='V2APITests|KVClientTests|LoadGeneratorTests'
    run_tests "running the tests of the parts" \
        --skip "EndToEndTests|V3APITests|DocsTests|$long_suites|$sockets|$servers|$long_tests"
    # Apart, as their servers and clients have time limits of their own.
    run_tests "running the tests of client port, client and generator" \
        --filter "^($servers)\." --skip "$long_tests"
    run_tests "running the tests of peer port, gRPC, discovery and proxy" \
        --filter "^($sockets)\." --skip "$long_tests"
    run_tests "running the tests of the v3 API" --filter '^V3APITests\.' --skip LimitedMemberTests
    # Apart, as they keep all processors busy.
    run_tests "running the tests of members at their memory limit" --filter '^V3APITests\.LimitedMemberTests'
}

# The tests of Scripts/test.
run_main_tests() {
    run_parts
    run_tests "running the tests of whole processes" --filter "$main_processes|^KvctlTests\.OtherKeySpaceTests"
}

# under CONDITION COMMAND...: runs a function of this file under a condition of Scripts/under, or says why not.
under() {
    local status=0 outer=("${conditions[@]}") outer_text=$conditions_text
    "$root/Scripts/under" "$1" true || status=$?
    # Scripts/under has said what this machine lacks.
    [ $status != 77 ] || return 0
    local conditions=("${outer[@]}" "$root/Scripts/under" "$1") conditions_text="$outer_text [$1]"
    "${@:2}"
}

# run_chaos ROUNDS: rounds of faults from a fixed seed, in the build of the tests.
run_chaos() {
    local what="running $1 rounds of chaos$conditions_text" start=$SECONDS
    say "$what"
    if "${conditions[@]}" "$programs/kvd-chaos" --rounds "$1" --seed 1 >"$log" 2>&1; then
        say "  passed, $((SECONDS - start)) s"
    else
        cat "$log" >&2
        echo "$what" >>"$failures"
    fi
}

# All tests of whole processes that need no browser, and chaos.
run_all_processes() {
    run_tests "running the tests of whole processes" --filter '^EndToEndTests\.' --skip BrowserTests
    run_tests "running the tests of kvctl and the manual" --filter '^(DocsTests|KvctlTests)\.'
    run_chaos 12
}

# The tests that each condition affects most.
run_short_conditions() {
    local what='running a choice of whole processes' suite='^EndToEndTests\.'
    under link run_tests "$what" \
        --filter "$suite(ClosingTests/theLastAnswer|BackupTests/aBackupMakes|SnapshotTests/aLaggingMember)"
    under stalls run_tests "$what" --filter "$suite(QuickStartTests|EarlyMessageTests|KillTests/allThreeAtOnce)"
    under threads run_tests "$what" --filter "$suite(ClosingTests|MemberChangeTests)"
    under link under stalls under threads run_chaos 3
}

run_long_tests() {
    run_tests "running the long tests of the parts" --filter "$long_tests"
}

run_simulation_tests() {
    run_tests "running the tests of the simulation and the fuzzing" --filter '^(SimulationTests|FuzzingTests)\.'
}

run_fault_tests() {
    run_tests "running the tests of chaos, abuse and soak" --filter '^(ChaosTests|AbuseTests|SoakTests)\.' \
        --no-parallel
}

# 100,000 requests to kvd and to etcd. Runs alone, as it keeps two servers busy.
run_differential_test() {
    run_tests "running kvd beside etcd" --filter '^DifferentialTests\.'
    grep '^differential:' "$log" >&2 || true
}

# Builds and runs the packages that depend on kvd. Client takes the last commit by a git URL.
run_consumers() {
    require_swift
    require_packages
    local folder scratch=$root/.build/consumers clone=$root/Tests/Consumers/Client/.build/kvd.git
    rm -rf "$clone" "$root/Tests/Consumers/Client/Package.resolved" "$scratch/client/workspace-state.json"
    git clone --quiet --bare "$root" "$clone"
    git -C "$clone" branch --force consumed "$(git -C "$root" rev-parse HEAD)"
    quietly "building Tests/Consumers/Client" swift build --package-path Tests/Consumers/Client \
        --scratch-path "$scratch/client" "${debug_settings[@]}"
    "$scratch/client/debug/Client" || fail "Tests/Consumers/Client has failed"
    quietly "building Tests/Consumers/LogAndRaft" swift build --package-path Tests/Consumers/LogAndRaft \
        --scratch-path "$scratch/log-and-raft" "${debug_settings[@]}"
    folder=$(mktemp -d)
    "$scratch/log-and-raft/debug/LogAndRaft" "$folder" >&2 || fail "Tests/Consumers/LogAndRaft has failed"
    rm -rf "$folder"
}
