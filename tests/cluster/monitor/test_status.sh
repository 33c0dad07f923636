#!/bin/sh
# cairnctl status, cairn_status(), /ready, /metrics and the server log must all report a clock or
# disk problem, and its resolution. Node 1 gets its own file system if mounting is permitted.
. "$(dirname "$0")/../support/common.sh"
DIR=$(mktemp -d)
own=$DIR/nodes/n1
mkdir -p "$own"
freeze() { mountpoint -q "$own" && fsfreeze "$1" "$own"; }
unmount_and_finish() {
    ending=$?
    freeze --unfreeze 2>/dev/null
    stop_cluster
    umount -l "$own" 2>/dev/null
    (exit $ending)
    finish
}
trap unmount_and_finish EXIT
{ truncate -s 2G "$DIR/disk" && mkfs.ext4 -q -m0 "$DIR/disk" && mount -o loop "$DIR/disk" "$own" && rmdir "$own/lost+found"; } 2>/dev/null
start_cluster "$1"

page() { # NODE PATH
    bash -c 'exec 3<>"/dev/tcp/${0%:*}/${0##*:}"; printf "GET %s HTTP/1.0\r\n\r\n" "$1" >&3; cat <&3' \
        "$(node_http "$1" | sed 's#^http://##')" "$2"
}
logged() { grep -aq "event=$2 kind=$3" "$(node_store "$1").log"; }
all_tell() { # NODE KIND HTTP_STATUS WORDS
    eventually logged "$1" trouble "$2"
    check "$2: /ready" "$3 1" "$(page "$1" /ready | sed -n '1s/^[^ ]* \([0-9]*\).*/\1/p') $(page "$1" /ready | grep -c "^$2: .*$4")"
    check "$2: /metrics" 1 "$(page "$1" /metrics | grep -c "^cairn_trouble{kind=\"$2\"} 1")"
    check "$2: cairnctl" 1 "$(status status | grep -c "node $1: .*$4")"
    check "$2: as JSON" 1 "$(status status --json | grep -c "\"verdict\":.*{\"id\":$1,[^{]*{\"kind\":\"$2\"")"
}
all_tell_the_end() { # NODE KIND
    eventually logged "$1" trouble_ended "$2"
    eventually status status
    check "$2 has ended" "0 0" "$(page "$1" /metrics | grep -c "^cairn_trouble{kind=\"$2\"} 1") $(page "$1" /ready | grep -c "^$2: ")"
}

eventually status status --wait --timeout 5
sql "$(node_url 1)" -c 'CREATE TABLE t (a int)'
check 'tablets as JSON' 1 "$(status tablet ls t --json | grep -c '"tablets":\[{"table":"t","index":"","shard":0,[^{]*}\]}$')"
check 'a timeout without --wait' 2 "$(ctl status --timeout 1 | cut -c 1)"

# Set node 2's clock one second ahead. The limit is 1.5 seconds.
stop_node 2
printf '\001\000\000\000\000\000\000\000' >"$DIR/shift"
for n in 1 3; do stop_node $n; done
echo 'max_clock_offset_ms = 1500' >>"$DIR/settings"
start_node 1
start_node 3
CLOCK_SHIFT=$DIR/shift LD_PRELOAD=$(realpath "$BUILD/tests/cluster/clock.so") start_node 2
eventually status status
all_tell 2 clock_drift 200 'ms ahead of the other nodes'
check 'in SQL' clock_drift "$(sql "$(node_url 2)" -c "SELECT kind FROM json_to_recordset(cairn_status() -> 'warnings') w (kind text) WHERE kind ~ 'clock'")"
printf '\000' | dd of="$DIR/shift" conv=notrunc status=none
all_tell_the_end 2 clock_drift

mountpoint -q "$own" || skip 'the checks of disks need the right to mount a file system'
fallocate -l "$(($(df -k --output=avail "$own" | tail -n 1) - 150000))K" "$own/filler"
all_tell 1 disk_low 200 '% full'
rm "$own/filler"
all_tell_the_end 1 disk_low

freeze --freeze
eventually sql "$(node_url 2)" -c 'INSERT INTO t VALUES (1)'
all_tell 1 disk_stall 503 'has not completed a WAL write'
check 'degraded, however long it is waited for' 3 "$(ctl status --wait --timeout 0.3 | cut -c 1)"
freeze --unfreeze
all_tell_the_end 1 disk_stall
end_rounds
