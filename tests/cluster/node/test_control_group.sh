#!/bin/sh
# The memory budget follows the limits of the node's control group, also while the node runs.
#
# The test runs in a private mount namespace, in which /sys/fs/cgroup is an ordinary directory.
if [ -z "${INSIDE:-}" ]; then
    if ! unshare --mount true 2>/dev/null; then
        echo "SKIPPED: mount namespaces cannot be created here"
        echo "0 passed, 0 failed"
        exit 0
    fi
    INSIDE=1 exec unshare --mount sh "$0" "$@"
fi
. "$(dirname "$0")/../support/common.sh"
GROUP=/sys/fs/cgroup
MB=1048576
mount -t tmpfs tmpfs $GROUP || exit 1
grep -q '^0::' /proc/self/cgroup || skip 'this kernel has no control groups of version 2'

# The file is replaced, because the node must never see it empty.
set_limit() { echo "$2" >$GROUP/next && mv $GROUP/next "$GROUP/memory.$1"; }
metric() { curl -sS --noproxy '*' "http://$(node_http 1)/metrics" | awk -v name="cairn_$1" '$1 == name { printf "%d\n", $2 / 1048576 }'; }
has_limit() { [ "$(metric memory_limit_bytes)" = "$1" ]; }
cache_is_below() { [ "$(metric block_cache_bytes)" -le "$1" ]; }
scan_share() { q "SELECT round(limit_bytes / $MB.0) FROM cairn_memory WHERE account = 'scans'"; }
gather() { q "SELECT cardinality(array_agg(repeat('x', 1000) || i)) FROM generate_series(1, 200000) i" | grep -o -m 1 -e '^200000' -e 'out of memory'; }

set_limit max $((4000 * MB))
set_limit high $((400 * MB))
use_ram_disk
NODES=1 start_cluster "$1"
check 'memory.high counts at the start' 400 "$(metric memory_limit_bytes)"
check 'a large statement does not fit' 'out of memory' "$(gather)"

set_limit high max
eventually has_limit 4000
check 'the shares grow' 400 "$(scan_share)"
check "the statements' pool grows" 200000 "$(gather)"
sql "$(node_url 1)" -c "CREATE TABLE wide AS SELECT i, repeat(md5(i::text), 30) AS body FROM generate_series(1, 90000) i" \
    -c 'VACUUM wide' -c 'SELECT max(body) IS NULL FROM wide' >/dev/null || exit 1

set_limit max $((400 * MB))
eventually has_limit 400
eventually cache_is_below 50
check 'the shares shrink' 40 "$(scan_share)"
check "the statements' pool shrinks" 'out of memory' "$(gather)"
check 'the node goes on' 90000 "$(q 'SELECT count(body) FROM wide')"
end_rounds
