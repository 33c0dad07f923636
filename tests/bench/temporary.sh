#!/bin/sh
# temporary.sh URL [PID...] measures the CPU time that a local server spends on temporary tables.
#
# For Cairn, pass the process ids of all nodes. Without them, the script measures the session's own
# process, which suits PostgreSQL. One client sends one statement at a time, and the script prints
# the microseconds for each kind of work.
set -eu
url=${1:?usage: temporary.sh URL [PID...]}
shift
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cat >"$dir/cpu" <<'END'
for pid; do cat /proc/"$pid"/task/*/schedstat; done | awk '{ sum += $1 } END { printf "%.0f\n", sum }'
END

work() { # NAME TIMES STATEMENTS
    printf '%s\n' "\\set before \`sh $dir/cpu :pids\`"
    for _ in $(seq "$2"); do echo "$3"; done
    printf '%s\n' "\\set after \`sh $dir/cpu :pids\`"
    echo "SELECT rpad('$1', 44) || lpad(((:after - :before) / 1000 / $2)::text, 8) || ' us';"
}

rows="SELECT g, md5(g::text) FROM generate_series(1, 100000) g"
{
    if [ $# -gt 0 ]; then printf '%s\n' "\\set pids '$*'"; else printf '%s\n' 'SELECT pg_backend_pid() AS pids \gset'; fi
    work "CREATE TEMP TABLE and DROP" 1000 "CREATE TEMP TABLE t (k int, v text); DROP TABLE t;"
    work "the same with a serial key" 500 "CREATE TEMP TABLE t (k serial PRIMARY KEY, v text); DROP TABLE t;"
    echo "CREATE TEMP TABLE t (k int, v text); CREATE TEMP TABLE p (k int PRIMARY KEY, v text);"
    echo "CREATE TEMP TABLE c (k serial, v text) ON COMMIT DELETE ROWS;"
    work "one row, ON COMMIT DELETE ROWS" 2000 "INSERT INTO c (v) VALUES ('x');"
    work "TRUNCATE and 100,000 rows" 5 "TRUNCATE t; INSERT INTO t $rows;"
    work "the same with a primary key" 5 "TRUNCATE p; INSERT INTO p $rows;"
    work "a scan of them" 10 "SELECT sum(k) FROM p \\g /dev/null"
    work "UPDATE of them all" 2 "UPDATE p SET v = 'x';"
} | psql -X -q -A -t -v ON_ERROR_STOP=1 "$url"
