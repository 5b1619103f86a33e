# What an administrator does with the package. `try-deb` runs it in a fresh Debian.
set -eu
export DEBIAN_FRONTEND=noninteractive LC_ALL=C.UTF-8
url=http://127.0.0.1:2379
say() { echo "  $*"; }
fail() {
    echo "failed: $*"
    journalctl --no-pager -n 50 -u kvd -u etcd
    exit 1
}
trap 'fail "line $LINENO: $BASH_COMMAND"' ERR

# quietly COMMAND...: shows the output only if the command fails.
quietly() { "$@" >/output 2>&1 || { cat /output; fail "$*"; }; }
# within SECONDS COMMAND...: waits until the command succeeds.
within() {
    local end=$((SECONDS + $1))
    shift
    until "$@" >/dev/null 2>&1; do
        [ $SECONDS -lt $end ] || fail "not in time: $*"
        sleep 0.05
    done
}
healthy() { within 60 curl -fs $url/health; }
process() { systemctl show --value -p MainPID "$1"; }
holds() { [ "$(kvctl get message)" = "$1" ] || fail "the key message is not $1"; }
gone() { [ ! -e /usr/bin/kvd ] || fail "kvd is still there"; }

! command -v swift >/dev/null || fail "this Debian has Swift"

say "install: the member runs, and will at the next boot"
quietly apt-get install -qq /kvd.deb
healthy
systemctl -q is-enabled kvd
[ "$(stat -c %U "/proc/$(process kvd)")" = kvd ] || fail "kvd does not run as the user kvd"
kvctl set message hello >/dev/null
holds hello

say "manual pages, completions, and the unit"
for name in kvd kvctl kvd-dump kvd-bench; do
    $name --help >/dev/null
    [ -z "$(man --warnings -l "/usr/share/man/man1/$name.1.gz" 2>&1 >/dev/null)" ] || fail "man $name"
    . "/usr/share/bash-completion/completions/$name"
    complete -p $name >/dev/null
done
grep -q BoringSSL /usr/share/doc/kvd/copyright
[ -z "$(systemd-analyze verify kvd.service 2>&1)" ] || fail "$(systemd-analyze verify kvd.service 2>&1)"

# In a container that may not raise limits, the unit's LimitNICE has no effect.
! journalctl -u kvd | grep -v 'thread priority' | grep -i failed || fail "the log has failures"

say "settings"
cat >>/etc/default/kvd <<'EOF'
ETCD_LISTEN_CLIENT_URLS=http://127.0.0.1:2379,https://127.0.0.1:12379
ETCD_ADVERTISE_CLIENT_URLS=http://127.0.0.1:2379
ETCD_AUTO_TLS=true
EOF
systemctl restart kvd
healthy
curl -fsk https://127.0.0.1:12379/version >/dev/null

say "upgrade: the member restarts, and has its data and settings"
old=$(process kvd)
quietly apt-get install -qq /next.deb
[ "$(process kvd)" != "$old" ] || fail "the old process still runs"
healthy
holds hello
grep -q ^ETCD_AUTO_TLS /etc/default/kvd
[ "$(systemctl show --value -p NRestarts kvd)" = 0 ] || fail "systemd had to restart kvd"

say "an upgrade leaves a member alone that was stopped and disabled"
systemctl -q disable --now kvd
quietly dpkg -i /kvd.deb
! systemctl -q is-active kvd || fail "kvd runs"
systemctl -q enable --now kvd
healthy

say "it stands in for etcd-server"
quietly dpkg -i /etcd-user.deb
quietly dpkg --purge etcd-user

say "remove and purge: the data stays"
quietly apt-get remove -qq kvd
gone
! curl -fs $url/health || fail "the member still runs"
quietly apt-get purge -qq kvd
[ -d /var/lib/kvd/member ] || fail "the data is gone"
[ ! -e /etc/default/kvd ] || fail "the settings are still there"

say "install again"
quietly apt-get install -qq /kvd.deb
healthy
holds hello
quietly apt-get purge -qq kvd

say "beside Debian's etcd: nothing starts"
echo ETCD_ENABLE_V2=true >/etc/default/etcd
quietly dpkg --force-confold -i /etcd-server.deb
healthy
curl -fs $url/v2/keys/message -X PUT -d value='from etcd' >/dev/null
quietly apt-get install -qq /kvd.deb
grep -q 'there is an etcd' /output || fail "kvd says nothing about the etcd"
! systemctl -q is-enabled kvd || fail "kvd.service is enabled"

say "in the place of Debian's etcd, on its data"
mkdir -p /etc/systemd/system/etcd.service.d
cp /usr/share/doc/kvd/examples/etcd.service.conf /etc/systemd/system/etcd.service.d/kvd.conf
systemctl daemon-reload
systemctl restart etcd
healthy
holds 'from etcd'
[ "$(readlink "/proc/$(process etcd)/exe")" = /usr/bin/kvd ] || fail "etcd.service does not run kvd"

say "an upgrade restarts it there, and leaves kvd.service alone"
old=$(process etcd)
quietly apt-get install -qq /next.deb
[ "$(process etcd)" != "$old" ] || fail "the old process still runs"
healthy
holds 'from etcd'
! systemctl -q is-active kvd || fail "kvd.service runs"

say "etcd-server is removed, and the unit stays"
cp /lib/systemd/system/etcd.service /etc/systemd/system/
quietly apt-get remove -qq etcd-server
systemctl -q reenable etcd
systemctl start etcd
healthy
holds 'from etcd'

say "a removal of kvd stops it there"
quietly apt-get remove -qq kvd
! systemctl -q is-active etcd || fail "etcd.service still runs"
quietly apt-get install -qq /next.deb

say "instead of Debian's etcd, on its own data"
systemctl -q disable --now etcd
systemctl -q enable --now kvd
healthy
holds hello
