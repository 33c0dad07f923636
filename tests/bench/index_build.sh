#!/bin/sh
# index_build.sh compares the CPU time of index builds with PostgreSQL's, on two local servers.
#
#   index_build.sh CAIRN_URL CAIRN_PID POSTGRESQL_URL POSTMASTER_PID
#
# The time of a statement is that of all processes of the server, until the server is idle again. It
# therefore includes the flushes and compactions that the build causes. It includes neither a later
# flush of what still fits into the memtables, nor PostgreSQL's next checkpoint. The script
# prints one line for each build, and fails if Cairn needs more time for any of them.
#
#   SIZES     the numbers of rows (default "500000 5000000")
#   KEYS      some of "integer text unique pair" (default: all)
#   FORMS     some of "plain CONCURRENTLY" (default: both)
#   TABLETS   the tablets of Cairn's table (default 1)
#   REUSE     1 keeps the tables, and uses those of an earlier run
set -eu
[ $# = 4 ] || { sed -n '2,15s/^# \{0,1\}//p' "$0"; exit 2; }
sql() { psql -X -q -A -t -v ON_ERROR_STOP=1 "$@"; }

cpu_ms() { # PID: includes its running and ended children
    for pid in "$1" $(pgrep -P "$1"); do cat "/proc/$pid/stat" 2>/dev/null || :; done |
        awk -v hz="$(getconf CLK_TCK)" '{ sub(/.*\) /, ""); sum += $12 + $13 + $14 + $15 }
            END { printf "%d\n", sum * 1000 / hz }'
}

idle_cpu_ms() { # PID
    now=$(cpu_ms "$1") before=-100
    while [ $((now - before)) -gt 10 ]; do
        sleep 0.7
        before=$now now=$(cpu_ms "$1")
    done
    echo "$now"
}

load() { # URL OPTIONS: one row in 20 is updated, and one in 50 is deleted
    [ -z "${REUSE:-}" ] || [ -z "$(sql "$1" -c "SELECT to_regclass('$table')")" ] || return 0
    sql "$1" <<END
BEGIN;
CREATE TABLE $table (id int PRIMARY KEY, n int, u bigint, shop int, at timestamp, t text) $2;
INSERT INTO $table SELECT g, hashint4(g), g * 48271::bigint % 2147483647, abs(hashint4(-g) % 1000),
    timestamp '2020-01-01' + g * interval '1 s', md5(g::text) FROM generate_series(1, $rows) g;
COMMIT;
UPDATE $table SET n = n / 2, t = md5(t) WHERE hashint4(id + 1) % 20 = 0;
DELETE FROM $table WHERE hashint4(id + 2) % 50 = 0;
SELECT count(*) FROM $table WHERE n <> 0 \g /dev/null
END
}

measure() { # URL PID STATEMENT
    start=$(idle_cpu_ms "$2")
    sql "$1" -c "$3" || exit 1
    echo $(($(idle_cpu_ms "$2") - start))
    sql "$1" -c 'DROP INDEX built'
}

status=0
printf '%9s %-8s %-13s %9s %14s %6s\n' rows key form 'Cairn ms' 'PostgreSQL ms' ratio
for rows in ${SIZES:-500000 5000000}; do
    table=indexed_${rows}_${TABLETS:-1}
    load "$1" "WITH (tablets = ${TABLETS:-1})"
    load "$3" 'WITH (autovacuum_enabled = off)'
    for key in ${KEYS:-integer text unique pair}; do
        unique=
        case $key in
        integer) columns=n ;;
        text) columns=t ;;
        unique) columns=u unique=UNIQUE ;;
        pair) columns='shop, at' ;;
        *) echo "unknown key: $key" >&2 && exit 2 ;;
        esac
        for form in ${FORMS:-plain CONCURRENTLY}; do
            statement="CREATE $unique INDEX ${form#plain} built ON $table ($columns)"
            ours=$(measure "$1" "$2" "$statement")
            theirs=$(measure "$3" "$4" "$statement")
            echo "$rows $key $form $ours $theirs" |
                awk '{ printf "%9d %-8s %-13s %9d %14d %6.2f\n", $1, $2, $3, $4, $5, $4 / ($5 + !$5) }'
            [ "$ours" -le "$theirs" ] || status=1
        done
    done
    [ -n "${REUSE:-}" ] || for url in "$1" "$3"; do sql "$url" -c "DROP TABLE $table"; done
done
exit $status
