#!/bin/sh
# run.sh compares the CPU time of built-in functions or of catalog queries with PostgreSQL's.
#
#   run.sh functions|catalogs CAIRN_URL CAIRND_PID PG_URL [PATTERN]
#
# Both servers run on this machine. NAME.sql creates the data unless LOAD=0. NAME.txt has the cases,
# separated by line ends or " ; ". A line "= TEMPLATE" gives the statement for the cases below it,
# with @ in place of the case. PATTERN selects cases. The output has the best of REPS runs (default
# 2) in milliseconds, with the highest ratio first. A case that fails makes the script fail.
set -eu
[ $# -ge 4 ] || { sed -n '2,9p' "$0"; exit 2; }
suite=$(dirname "$0")/$1 reps=${REPS:-2} work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# Prints the CPU time of each statement. $2 is an SQL expression for the server's process ID.
measure() {
    [ "${LOAD:-1}" = 0 ] || psql -Xq -v ON_ERROR_STOP=1 -o /dev/null -f "$suite.sql" "$1"
    awk -F '\t' -v pid="$2" -v reps="$reps" '
        BEGIN {
            clock = "\\! for f in /proc/$PID/task/*/schedstat; do " \
                    "read -r ns rest <$f; sum=$((sum + ns)); done; echo $sum"
            print "SELECT " pid " AS pid \\gset\n\\setenv PID :pid\n" clock
        }
        { for (i = 0; i < reps; i++) print $2 ";\n" clock }' "$work/cases" |
        psql -Xq -b -o /dev/null "$1" 2>>"$work/errors" | awk -v reps="$reps" '
        NR > 1 && ((NR - 2) % reps == 0 || $1 - last < best) { best = $1 - last }
        NR > 1 && (NR - 1) % reps == 0 { print best / 1e6 }
        { last = $1 }'
}

awk -F ' ; ' -v pattern="${5:-.}" '
    /^= / { split(substr($0, 3), around, "@"); next }
    !/^#/ { for (i = 1; i <= NF; i++) if ($i ~ pattern) print $i "\t" around[1] $i around[2] }
' "$suite.txt" >"$work/cases"
measure "$2" "$3" >"$work/cairn"
measure "$4" 'pg_backend_pid()' >"$work/pg"
printf '%7s %8s %8s  %s\n' ratio cairn pg case
paste "$work/cairn" "$work/pg" "$work/cases" |
    awk -F '\t' '{ printf "%7.2f %8.2f %8.2f  %.150s\n", $1 / $2, $1, $2, $3 }' | sort -rn | awk '
    { print; logs += log($2 / $3); slower += $1 > 1 }
    END { printf "%d cases, %d slower, geometric mean %.2f\n", NR, slower, exp(logs / NR) }'
! grep . "$work/errors" >&2
