#!/bin/sh
# package_scenarios.sh SCENARIO runs inside a container of package_test.sh, and changes its system.
set -eu
[ -e /run/.containerenv ] || { echo "Run this script with make package-test." >&2; exit 2; }
scenario=$1
export DEBIAN_FRONTEND=noninteractive
trap '[ $? = 0 ] || { tail -n 20 /tmp/log; journalctl --no-pager -n 20 -u cairnd; }' EXIT

check() { # NAME WANTED GOT
    if [ "$2" = "$3" ]; then echo "ok: $scenario: $1"; else echo "FAILED: $scenario: $1: got '$3', expected '$2'"; fi
}
eventually() { until "$@" >/tmp/log 2>&1; do sleep 0.2; done; }
apt_get() { apt-get -y --no-install-recommends "$@" >/tmp/log 2>&1; }
as_cairn() { setpriv --reuid cairn --regid cairn --clear-groups env HOME=/nonexistent "$@"; }
sql() { as_cairn cairnsql -h 127.0.0.1 -p "${port:-7432}" -qAt -c "$1" 2>&1; }
property() { systemctl show --value --property "$1" cairnd; }

load_file() {
    check 'the programs name their commit' 3 \
        "$(for program in cairnd cairnctl cairnsql; do $program --version; done | grep -c "commit ${1:-}")"
    seq 10000 | sed 's/.*/&,item &/' >/tmp/items.csv
    sql 'CREATE TABLE items (id int PRIMARY KEY, name text)'
    sql '\copy items FROM /tmp/items.csv CSV'
    check_data 'a file is loaded'
    check 'the answers' "$(cat /files/answers.txt)" \
        "$(as_cairn cairnsql -h 127.0.0.1 -p 7432 -qAt </files/answers.sql 2>&1)"
}
check_data() { check "$1" '10000|50005000' "$(sql 'SELECT count(*), sum(id) FROM items')"; }
has_new_timeout() { [ "$(sql 'SHOW lock_timeout')" = 7s ]; }

# No step waits after `systemctl start`, because that must return only when the node is ready.
try_package() {
    apt_get install /files/old/cairn_*.deb
    check 'the first start is left to the operator' inactive "$(property ActiveState)"
    install -d -o cairn /srv/forbidden
    printf '[Service]\nExecStartPre=-touch /srv/forbidden/probe /var/backups/cairn/probe\n' |
        install -D -m 644 /dev/stdin /etc/systemd/system/cairnd.service.d/probe.conf
    systemctl enable --quiet --now cairnd
    load_file
    check 'the node is secure' 'on cairn 700' "$(sql 'SHOW ssl') $(stat -c '%U %a' /var/lib/cairn)"
    check 'the sandbox allows only backups' /var/backups/cairn/probe "$(find /srv /var/backups -name probe)"

    echo 'lock_timeout = soon' >/etc/cairn/conf.d/wrong.conf
    check 'a reload refuses an invalid file' '1 active' \
        "$(systemctl reload cairnd 2>/dev/null || echo $?) $(property ActiveState)"
    rm /etc/cairn/conf.d/wrong.conf
    echo 'lock_timeout = 7 s' >>/etc/cairn/cairnd.conf
    systemctl reload cairnd
    eventually has_new_timeout

    before=$(property MainPID)
    apt_get -o Dpkg::Options::=--force-confold install /files/cairn_*.deb
    check 'an upgrade restarts the node' yes "$([ "$before" != "$(property MainPID)" ] && echo yes)"
    check_data 'an upgrade keeps the data'
    check 'an upgrade keeps the configuration' '7s enabled' "$(sql 'SHOW lock_timeout') $(property UnitFileState)"

    echo 'lock_timeout = 9s' >/etc/own.conf
    echo 'CAIRN_OPTIONS="--sql 127.0.0.1:7433 --settings /etc/own.conf"' >/etc/default/cairnd
    systemctl restart cairnd
    check 'flags in /etc/default/cairnd apply' '9s|10000' \
        "$(port=7433 sql "SELECT current_setting('lock_timeout'), count(*) FROM items")"
    rm /etc/default/cairnd

    apt_get purge cairn
    check 'removal stops the node' '' "$(pgrep cairnd)"
    apt_get install /files/cairn_*.deb
    systemctl start cairnd
    check_data 'a purge keeps the data'

    systemctl stop cairnd
    cp /files/released.service /etc/systemd/system/cairnd.service
    systemctl daemon-reload
    systemctl start cairnd
    eventually sql 'SELECT 1'
    check_data 'the released unit works'
}

# Operators start one machine after the other, so the first must not wait for the rest forever.
try_cluster() {
    apt_get install /files/cairn_*.deb
    cairnctl token first | install -m 640 -g cairn /dev/stdin /etc/cairn/token
    printf '%s\n' 'join = 127.0.0.1:7500, 127.0.0.1:7501' 'token_file = token' >>/etc/cairn/cairnd.conf
    systemctl start cairnd
    check 'the status says why the node waits' quorum "$(property StatusText | grep -o quorum)"
    as_cairn cairnd start --settings /etc/cairn/cairnd.conf --store /tmp/second --sql 127.0.0.1:7433 \
        --rpc 127.0.0.1:7501 --http 127.0.0.1:7481 >/tmp/second.log 2>&1 &
    eventually as_cairn cairnctl status --url 127.0.0.1:7480
    load_file
    check 'the status changes' 'Accepting connections' "$(property StatusText)"
}

try_archive() {
    apt_get install libgeos-c1v5 libproj25 # The archive leaves these to the system.
    useradd --create-home --home-dir /srv/cairn cairn
    tar -xzf /files/cairn-*-linux-*.tar.gz -C /tmp
    previous=$(echo /tmp/cairn-*)
    for place in /opt/cairn '/opt/another place'; do
        mv "$previous" "$place"
        PATH=$place/bin:$PATH previous=$place
        systemd-run --quiet --unit cairnd --uid cairn --service-type notify \
            "$place/bin/cairnd" start --store /srv/cairn/data --settings "$place/etc/cairnd.conf"
        if [ "$place" = /opt/cairn ]; then load_file "$(cat /files/commit)"; else check_data 'the archive can move'; fi
        systemctl stop cairnd
    done
    check 'the source archive names its commit' "$(cat /files/commit)" \
        "$(tar -xzOf /files/cairn-*.[0-9][0-9].tar.gz --wildcards '*/base/commit.txt' | cut -c 1-12)"
}

try_source() {
    # shellcheck disable=SC2046 # Each package is a separate argument.
    apt_get install $(awk '$1 == "run" { print $2 }' /files/packages.txt)
    cp -R /files/from-source/. /
    systemd-sysusers
    systemd-tmpfiles --create cairn.conf
    systemctl daemon-reload
    systemctl enable --quiet --now cairnd
    load_file "$(cat /files/commit)"
    systemctl restart cairnd
    check_data 'a restart keeps the data'
}

eventually systemctl is-active multi-user.target
"try_$scenario"
