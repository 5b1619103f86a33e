# Sourced by the other scripts: installs what kvd needs to build, on a machine with Swift and apt.

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)

say() { printf '%s\n' "$*" >&2; }
fail() { say "error: $*"; exit 1; }

# offer_help PROGRAM ARGUMENTS...: if --help is among the arguments, before any --, prints the comment at the
# top of the script and the help of PROGRAM, if that has been built, and exits. PROGRAM may be ''.
offer_help() {
    local program=$1 word build
    shift
    for word in "$@"; do
        case $word in
            --) return ;;
            -h | --help) break ;;
            *) word= ;;
        esac
    done
    [ -n "${word:-}" ] || return 0
    awk 'NR > 1 && !/^#/ { exit } NR > 1 { sub(/^# ?/, ""); print }' "$0"
    [ -n "$program" ] || exit 0
    for build in release debug; do
        [ -x "$root/.build/$build/$program" ] || continue
        printf '\n%s --help:\n\n' "$program"
        "$root/.build/$build/$program" --help
        exit 0
    done
    printf '\nThe flags of %s are shown here once it has been built.\n' "$program"
    exit 0
}

require_swift() {
    command -v swift >/dev/null 2>&1 && return
    fail "swift is not on PATH. Install Swift 6.3 or later (https://swift.org/install), then run this again."
}

# apt_install PACKAGE...: installs the missing ones.
apt_install() {
    local missing=() name
    for name in "$@"; do
        dpkg-query -W -f '${Status}' "$name" 2>/dev/null | grep -q 'ok installed' || missing+=("$name")
    done
    [ ${#missing[@]} -eq 0 ] && return 0
    command -v apt-get >/dev/null 2>&1 ||
        fail "these packages are missing, and there is no apt-get: ${missing[*]}"
    local sudo=()
    [ "$(id -u)" = 0 ] || sudo=(sudo)
    say "installing ${missing[*]}"
    local log
    log=$(mktemp)
    {
        "${sudo[@]}" apt-get update -qq &&
            DEBIAN_FRONTEND=noninteractive "${sudo[@]}" apt-get install -y -qq "${missing[@]}"
    } >"$log" 2>&1 || { cat "$log" >&2; rm -f "$log"; return 1; }
    rm -f "$log"
}

require_packages() {
    apt_install liblz4-dev libcrypt-dev libnghttp2-dev libssl-dev libyaml-dev zlib1g-dev pkg-config ||
        fail "liblz4-dev, libcrypt-dev, libnghttp2-dev, libssl-dev, libyaml-dev, zlib1g-dev and pkg-config could not be installed (see above)"
}

# Installs Debian's etcd and its client if they are missing. A policy prevents the start of etcd's service
# during the installation. An existing policy stays.
install_etcd() {
    command -v etcd >/dev/null && command -v etcdctl >/dev/null && return 0
    [ "$(id -u)" = 0 ] || return 1
    local policy=/usr/sbin/policy-rc.d has_own_policy='' status=0
    if (set -o noclobber; printf '#!/bin/sh\nexit 101\n' >"$policy") 2>/dev/null; then
        chmod 755 "$policy"
        has_own_policy=1
    fi
    apt_install etcd-server etcd-client || status=$?
    if [ -n "$has_own_policy" ]; then rm -f "$policy"; fi
    if command -v systemctl >/dev/null; then
        systemctl disable --now etcd >/dev/null 2>&1 || true
    fi
    return $status
}

# quietly WHAT COMMAND...: runs the command, and shows its output only if it fails. Reports a build's progress.
quietly() {
    local what=$1 log reporter status=0
    shift
    say "$what"
    log=$(mktemp)
    report_steps "$log" &
    reporter=$!
    "$@" >"$log" 2>&1 || status=$?
    kill "$reporter" 2>/dev/null || true
    wait "$reporter" 2>/dev/null || true
    [ ! -t 2 ] || printf '\r\033[K' >&2
    if [ $status -ne 0 ]; then
        cat "$log" >&2
        rm -f "$log"
        fail "$what: failed (output above)"
    fi
    rm -f "$log"
}

# report_steps LOG: reports the progress of a `swift build` whose output goes to LOG: in one line of a
# terminal, or every 30 s. Ends with the script.
report_steps() {
    local seconds=0 steps told=''
    while sleep 1 && kill -0 $$ 2>/dev/null; do
        seconds=$((seconds + 1))
        steps=$(tail -c 2000 "$1" 2>/dev/null | sed -nE 's|^\[([0-9]+)/([0-9]+)\].*|step \1 of \2|p' | tail -n 1)
        [ -n "$steps" ] || continue
        if [ -t 2 ]; then
            printf '\r\033[K  %s, %d:%02d min' "$steps" $((seconds / 60)) $((seconds % 60)) >&2
        elif [ $((seconds % 30)) = 0 ] && [ "$steps" != "$told" ]; then
            say "  $steps, $((seconds / 60)):$(printf %02d $((seconds % 60))) min"
            told=$steps
        fi
    done
}

# The C++ compiler parses the standard headers once, instead of once for each file of BoringSSL.
cxx_settings=(
    -Xcxx -fmodules -Xcxx -fno-implicit-module-maps -Xcxx "-fmodules-cache-path=$root/.build/cxx-modules"
    -Xcxx "-fmodule-map-file=$root/Scripts/standard-headers.modulemap"
    -Xcxx "--include=$root/Scripts/standard-headers.h"
)

# swift_release ARGUMENTS...: `swift build` with the settings of every release build. The packages have the same
# settings as the programs that are measured and tested. Optimizing across modules makes no request faster.
swift_release() {
    local settings=(
        -c release
        # The programs run without the toolchain.
        --static-swift-stdlib
        # Checks of exclusive access cost a seventh of a read. The tests have them.
        -Xswiftc -enforce-exclusivity=unchecked
        # Backtraces and profiles need only lines. Types and variables would lengthen the build.
        -debug-info-format none -Xswiftc -gline-tables-only
        "${cxx_settings[@]}"
    )
    swift build --package-path "$root" "${settings[@]}" "$@"
}

# The settings of every debug build. A build with other settings in the same folder compiles everything again.
debug_settings=(
    # Each module in one compiler run: every further run would load all imports again.
    -Xswiftc -wmo -Xswiftc -disable-batch-mode -Xswiftc -num-threads -Xswiftc 1
    # A separate run for the module's interface would check its types a second time.
    -Xswiftc -no-emit-module-separately-wmo
    "${cxx_settings[@]}"
    # Backtraces have lines.
    -debug-info-format none -Xswiftc -gline-tables-only
    # SwiftPM needs an index of the tests, but none of the toolchain.
    -Xswiftc -index-ignore-system-modules -Xcxx -index-ignore-system-symbols
)
# The toolchain's lld links faster than gold.
! command -v ld.lld >/dev/null || debug_settings+=(-Xswiftc -use-ld=lld)

# swift_debug ARGUMENTS...: `swift build` with these settings.
swift_debug() { swift build --package-path "$root" "${debug_settings[@]}" "$@"; }

# An optimized build that keeps its assertions.
asserting_settings=(-c release -Xswiftc -assert-config -Xswiftc Debug)

# build_products BUILD PRODUCT...: builds the products. BUILD is release or debug.
build_products() {
    local build=(swift_release) product what=$1
    [ "$what" = release ] || build=(swift_debug)
    shift
    require_swift
    require_packages
    for product in "$@"; do quietly "building $product ($what)" "${build[@]}" --product "$product"; done
}

# build_release ARGUMENTS...: a release build. The first one compiles all dependencies.
build_release() {
    local first=''
    [ -d "$root/.build/release" ] || first='; the first time this takes five to twenty minutes'
    quietly "building kvd (release)$first" swift_release "$@"
}
