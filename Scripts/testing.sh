# Sourced by Scripts/test and Scripts/prove after setup.sh: installs the tests' packages, builds and runs tests.

. "$(dirname "${BASH_SOURCE[0]}")/sanitizers.sh"

# The output of the last group of tests, and the list of all that failed.
log=$(mktemp)
failures=$(mktemp)
# The tests that have skipped themselves, with their reasons.
skipped=$(mktemp)
# The tests that a quick run has skipped, and that run later.
postponed=$(mktemp)
# What Swift Testing has recorded of the last group, as lines of JSON.
events=$(mktemp)
# The process groups of start_job, which end with this script, and the folders of their output.
job_groups=() job_folders=()
trap 'kill -- "${job_groups[@]/#/-}" 2>/dev/null || true
    rm -rf "$log" "$failures" "$skipped" "$postponed" "$events" "${job_folders[@]}"' EXIT

# Set by `under`: the words before the command of the tests, and their description.
conditions=()
conditions_text=

# The groups of tests. Most run one after the other: servers and clients have time limits of their own, and
# some groups keep all processors busy. A group is chosen by test targets, and `parts` has all other targets.
all_groups=(parts simulation servers sockets v3 tools limits processes ui faults differential)
quick_groups=(parts servers sockets v3 processes)
declare -A group_text=(
    [parts]='the parts' [servers]='client port, client and harness'
    [sockets]='peer port, gRPC, discovery and proxy' [v3]='the v3 API' [limits]='members at their memory limit'
    [processes]='whole processes' [ui]='the page, in a browser' [tools]='kvctl and the manual'
    [simulation]='the simulation and the fuzzing' [faults]='chaos, abuse and soak' [differential]='kvd beside etcd')
declare -A group_filter=(
    [parts]='.'
    [servers]='^(V2API|KVClient|Harness)Tests\.'
    [sockets]='^NetworkTests\.'
    [v3]='^V3APITests\.' [limits]='^V3APITests\.LimitedMemberTests/'
    [processes]='^EndToEndTests\.' [ui]='^EndToEndTests\.BrowserTests/'
    [tools]='^(Kvctl|Docs)Tests\.'
    [simulation]='^SimulationTests\.'
    [faults]='^FaultsTests\.'
    [differential]='^DifferentialTests\.')
declare -A group_skip=([v3]=${group_filter[limits]} [processes]=${group_filter[ui]})
for group in "${all_groups[@]:1}"; do group_skip[parts]+=${group_skip[parts]:+|}${group_filter[$group]}; done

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

# install_etcd35: unpacks the etcd 3.5 of Debian 13 into .build, from the mirror that apt uses here. Prints its path.
install_etcd35() {
    local folder=$root/.build/etcd-3.5 mirror
    local apt=(apt-get -qq -o "Dir::Etc::sourcelist=$folder/sources.list" -o Dir::Etc::sourceparts=-
        -o "Dir::State::lists=$folder/lists" -o "Dir::Cache=$folder/cache")
    if [ ! -x "$folder/usr/bin/etcd" ]; then
        mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | head -n 1)
        [ -n "$mirror" ] || return 1
        mkdir -p "$folder/lists/partial" "$folder/cache"
        echo "deb $mirror trixie main" >"$folder/sources.list"
        (cd "$folder" && "${apt[@]}" update && "${apt[@]}" download etcd-server && dpkg -x etcd-server_*.deb .) \
            >/dev/null 2>&1 || return 1
    fi
    "$folder/usr/bin/etcd" --version >/dev/null 2>&1 && echo "$folder/usr/bin/etcd"
}

# offer_etcd3: names the etcd with which kvd shares a log in SharedLogTests. They skip themselves without one.
offer_etcd3() {
    [ -n "${ETCD3_BIN:-}" ] || ETCD3_BIN=$(install_etcd35) || return 0
    export ETCD3_BIN
}

# For the test of a backup into a mounted bucket. It tries once, because a job must not ask for sudo's password.
offer_rclone() {
    [ -z "${has_offered_rclone:-}" ] || return 0
    has_offered_rclone=1
    apt_install rclone fuse3 || say "skipped: rclone could not be installed"
}

# expand_folder FILTER: if its first word NAMETests is no target but a target's folder NAME, sets `filter` to
# the suites in that folder, and tells Package.swift to build only their target. Fails otherwise.
expand_folder() {
    local folder suites
    [[ $1 =~ ^\^?([A-Za-z0-9]+)Tests($|\\?\.(.*)$) ]] && [ ! -d "$root/Tests/${BASH_REMATCH[1]}Tests" ] || return 1
    folder=$(compgen -G "$root/Tests/*Tests/${BASH_REMATCH[1]}/" | head -n 1) && [ -n "$folder" ] || return 1
    suites=$(grep -rhoE 'struct \w+Tests\b' "$folder" | cut -d' ' -f2 | paste -sd '|')
    local target=$(basename "$(dirname "$folder")") rest=${BASH_REMATCH[3]}
    filter="^$target\\.${rest:-($suites)/}"
    # An alternative could select tests of other targets.
    [[ $rest == *'|'* ]] || export KVD_ONLY_TESTS=$target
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

# Tells Package.swift to build only the test targets that have quick tests.
narrow_to_quick_tests() {
    local folder group targets=()
    for folder in "$root"/Tests/*Tests; do
        for group in "${all_groups[@]}"; do
            [[ " ${quick_groups[*]} " == *" $group "* || ! ${folder##*/}. =~ ${group_filter[$group]} ]] || continue 2
        done
        targets+=("${folder##*/}")
    done
    KVD_ONLY_TESTS=$(IFS=,; echo "${targets[*]}")
    export KVD_ONLY_TESTS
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
    # Packaging/check-symbols needs it.
    apt_install dpkg-dev || fail "dpkg-dev could not be installed (see above)"
    # The tests on loop mounts say so if these are missing.
    apt_install e2fsprogs xfsprogs btrfs-progs >/dev/null 2>&1 || true
    # ip and tc make the link of Scripts/under, which says so if they are missing.
    apt_install iproute2 >/dev/null 2>&1 || true
    cd "$root"
    sanitize "$1"
    quietly "building kvd and its tests (debug${1:+, $1})" swift build --build-tests "${build_flags[@]}"
    # What `swift test` runs, without its start and its lock.
    programs=$root/.build/${1:+$1/}debug
    runner=("$programs/kvdPackageTests.xctest" --testing-library swift-testing)
}

# run_groups_with_release [FUNCTION]: runs all groups, and builds the server that ships meanwhile. kvctl stays a
# debug build, because its release takes as long as half of the server's. The tests of kvd itself mostly wait, so
# two groups run at once, and the simulation and the function get the processor time that they leave.
#
#     background                  │ the release │                      │ simulation, FUNCTION
#                                 │             │                      │ tools                 │
#     tests      servers, sockets │ parts       │ quick v3 & processes │ v3, processes, limits │ the others
#
# The quick tests of servers, sockets, v3 and processes have a user's time limits, so nothing runs beside them.
run_groups_with_release() {
    local folder=$root/.build/tested build group
    for group in servers sockets; do run_quick_part "$group"; done
    (lower_priority; build_products release kvd kvd-dump) &
    build=$!
    run_quick_part parts
    for group in parts servers sockets; do patiently run_rest "$group"; done
    wait "$build"
    rm -rf "$folder"
    mkdir -p "$folder"
    ln -s "$programs"/{kvctl,kvd-{abuse,bench,chaos,fuzz,sim,soak}} "$root"/.build/release/{kvd,kvd-dump} "$folder"
    conditions+=(env "KVD_BIN_DIR=$folder")
    for group in v3 processes; do run_quick_part "$group"; done
    offer_etcd3
    # A job could not ask for sudo's password.
    offer_rclone
    start_job run_in_spare_time "$@"
    start_job patiently run_groups tools
    for group in v3 processes limits; do patiently run_rest "$group"; done
    finish_job
    patiently run_groups "${all_groups[@]:8}"
    finish_job
}

# run_in_spare_time [FUNCTION]: runs the simulation's tests and the function.
run_in_spare_time() {
    lower_priority
    patiently run_groups simulation
    "$@"
}

# Leaves this subshell a tenth of a processor that another program wants, too.
lower_priority() { renice -n 10 -p "$BASHPID" >/dev/null || true; }

# start_job COMMAND...: runs a function of this file in the background, and keeps its output for finish_job.
start_job() {
    local folder
    folder=$(mktemp -d)
    job_folders+=("$folder")
    # Without its own process group, the job would ignore Ctrl-C, and so would the programs under test.
    set -m
    (log=$folder/log events=$folder/events "$@") </dev/null >"$folder/report" 2>&1 &
    job_groups+=($!)
    set +m
}

# Waits for the newest job, and shows its output. Notes a failure if it has ended early.
finish_job() {
    wait "${job_groups[-1]}" || echo "the work in the background, with status $?" >>"$failures"
    cat "${job_folders[-1]}/report" >&2
    rm -rf "${job_folders[-1]}"
    unset 'job_groups[-1]' 'job_folders[-1]'
}

# patiently COMMAND...: runs a function of this file with the deadlines of the tests that are not quick.
patiently() {
    local conditions=("${conditions[@]}" env "KVD_PATIENCE=$((${KVD_PATIENCE:-1} * ${KVD_LONG_PATIENCE:-1}))")
    "$@"
}

# The tests that the quick run of a group has skipped, as a filter, and their number.
declare -A rest_filter=() rest_count=()

# run_quick_part GROUP: runs its quick tests, and notes the others for run_rest.
run_quick_part() {
    # The trap on EXIT removes the file that `skipped` names then, so this must be no device.
    skipped=$postponed run_quick_tests "$1"
    rest_count[$1]=$(grep -acE ' Test ([^ ]+|".*") skipped' "$log") || true
    rest_filter[$1]=$(sed -nE '/"kind":"testSkipped"/s/.*"testID":"([^"]*\)).*/\1/p' "$events" |
        sed 's/\\//g; s/[().]/\\&/g' | paste -sd '|')
}

# run_rest GROUP: runs its tests that have not run yet, and fails if it has missed one.
run_rest() {
    case ${rest_count[$1]:-} in
        '') run_groups "$1"; return ;;
        0) return ;;
    esac
    [ -n "${rest_filter[$1]}" ] || fail "Swift Testing has not recorded which tests of the group $1 it has skipped"
    run_tests "running the long tests of ${group_text[$1]}" --filter "^(${rest_filter[$1]})"
    require_test_count "$1" "${rest_count[$1]}"
}

# require_test_count GROUP COUNT: notes a failure unless the last run had so many tests.
require_test_count() {
    grep -aqE "Test run with $2 tests? " "$log" ||
        echo "the group $1 has $2 tests to run, but ran a different number" >>"$failures"
}

# run_tests WHAT ARGUMENTS...: runs the tests that the arguments of `swift test` choose. If some fail, shows
# their output and notes them for report_failures.
run_tests() {
    local what=$1$conditions_text start=$SECONDS status=0
    shift
    say "$what"
    "${conditions[@]}" "${runner[@]}" "$@" >"$log" 2>&1 || status=$?
    sed -nE 's/.* (Test|Suite) ([^ ]+|".*") skipped:? ?(.*)/\3 \1 \2/p' "$log" >>"$skipped"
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
    grep -aq 'Test run with .* failed after' "$log" || echo "    the test program exited early, with status $1"
}

# Ends the script with the list of what failed, if anything did.
report_failures() {
    [ -s "$failures" ] || return 0
    say ''
    say "error: these failed (their output is above):"
    sed 's/^/  /' "$failures" >&2
    exit 1
}

# tests_of GROUP: prints the group's tests. Reads the list of all tests.
tests_of() { grep -E "${group_filter[$1]}" | grep -vE "${group_skip[$1]:-^$}" || true; }

# run_groups GROUP...: runs them, and fails a group that has not run all of its tests.
run_groups() {
    local group all words
    all=$("${runner[@]}" --list-tests)
    for group in "$@"; do
        words=(--filter "${group_filter[$group]}" --event-stream-output-path "$events" --event-stream-version 0)
        [ -z "${group_skip[$group]:-}" ] || words+=(--skip "${group_skip[$group]}")
        [ "$group" != faults ] || words+=(--no-parallel)
        [ "$group" != ui ] || apt_install chromium || say "skipped: chromium could not be installed"
        [ "$group" != tools ] || offer_rclone
        [[ $group != v3 || " ${conditions[*]} " = *" KVD_QUICK=1 "* ]] || offer_etcd3
        run_tests "running the tests of ${group_text[$group]}" "${words[@]}"
        grep -a '^differential:' "$log" >&2 || true
        require_test_count "$group" "$(tests_of "$group" <<<"$all" | wc -l)"
    done
}

# Fails unless each test is in exactly one group.
require_one_group_each() {
    local all group odd
    all=$("${runner[@]}" --list-tests | sort)
    odd=$(for group in "${all_groups[@]}"; do tests_of "$group" <<<"$all"; done | sort | comm -3 - <(echo "$all"))
    [ -z "$odd" ] || fail "these tests are in no group or in two; fix the groups in Scripts/testing.sh:
$odd"
    say "$(wc -l <<<"$all") tests are in ${#all_groups[@]} groups"
}

# run_quick_tests [GROUP...]: the tests of Scripts/test: the quick groups, without those that have the trait `.long`.
run_quick_tests() {
    local conditions=("${conditions[@]}" env KVD_QUICK=1)
    [ $# -gt 0 ] || set -- "${quick_groups[@]}"
    run_groups "$@"
}

# Runs the quick tests of the parts beside the other groups, which mostly wait for their servers.
run_quick_tests_side_by_side() {
    start_job run_quick_tests parts
    run_quick_tests "${quick_groups[@]:1}"
    finish_job
}

# Says what the quick tests have left out.
report_left_out() {
    local group
    say "left out: $(grep -c '^"long" Test' "$skipped" || true) long tests, and those of"
    for group in "${all_groups[@]}"; do
        [[ " ${quick_groups[*]} " == *" $group "* ]] || say "  ${group_text[$group]}"
    done
}

# Says which tests have skipped themselves, because this machine lacks something.
report_skipped() {
    grep -v '^"long"' "$skipped" | sort -u | sed 's/^/skipped: /' >&2 || true
}

# The comparison of the v3 API once more, with the release whose behaviour kvd has.
run_beside_etcd35() {
    local etcd
    etcd=$(install_etcd35) || { say "skipped: etcd 3.5 could not be installed: no comparison with it"; return; }
    local conditions=("${conditions[@]}" env "ETCD_BIN=$etcd")
    run_tests "running kvd beside etcd 3.5" --filter '^DifferentialTests\.V3'
    grep -a '^differential:' "$log" >&2 || true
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
    run_groups processes tools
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
