#!/bin/sh
# With all sizes divided by 1,000, a table of a few megabytes has the tablets and files of as many
# gigabytes. Their numbers grow in proportion to the table, and the WAL returns to a few segments.
export OPTIMIZATIONS=scale=1000
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
FIXED_LEADERS=1 SETTINGS='rebalance_delay = 100' start_cluster "$1"
A=$(node_url 1)
metric() { curl -s --noproxy '*' "http://$(node_http 1)/metrics" | awk -v name="cairn_$1" '$1 == name { print $2 }'; }
count_tablets() { status tablet ls event --plain | wc -l; }
count_groups() { status tablet ls event --plain | cut -f 4 | sort -u | wc -l; }
is_between() { # LOW HIGH COMMAND...
    low=$1 high=$2
    shift 2
    count=$("$@")
    echo "$count"
    [ "$count" -ge "$low" ] && [ "$count" -le "$high" ]
}
settles() { # NAME LOW HIGH COMMAND...
    name=$1
    shift
    eventually is_between "$@"
    round_is "$name: $count" 0
}

sql "$A" -c 'CREATE TABLE event (id serial PRIMARY KEY, body bytea)' || exit 1
loaded=0
for megabytes in ${MEGABYTES:-1 4 16}; do
    # Each row has 1 kB that cannot be compressed.
    sql "$A" -c "INSERT INTO event (body)
        SELECT (SELECT string_agg(sha512(int4send(16 * i + k)), '') FROM generate_series(1, 16) k)
        FROM generate_series(1024 * $loaded + 1, 1024 * $megabytes) i" || exit 1
    loaded=$megabytes

    # A tablet has between 128 and 512 kB, a group up to 8 MB, and a file ends after about 64 kB.
    settles "tablets for $megabytes MB" $((2 * megabytes)) $((8 * megabytes)) count_tablets
    settles 'their groups' $((megabytes / 8 + 1)) $((megabytes / 3 + 1)) count_groups
    sql "$A" -c 'VACUUM event'
    settles "files for $megabytes MB" $((12 * megabytes)) $((32 * megabytes + 48)) metric table_files
    settles 'bytes of the WAL' 1 $((8 << 20)) metric log_bytes
done
check 'the rows' $((1024 * loaded)) "$(sql "$(node_url 2)" -c 'SELECT count(body) FROM event')"
end_rounds
