# shellcheck shell=sh
# lib.sh contains the functions that the benchmark scripts share. It is sourced, and uses POSIX sh.
#
# Each measurement ("figure") is one line on stdout. All other output goes to stderr.
#   FIG bench=NAME target=LABEL ... metric=NAME value=NUMBER unit=UNIT rep=N [foreign=PERCENT]
# `foreign` is the percentage of CPU time that unrelated processes used during the measurement, or
# -1 if it is unknown. TARGET names the server. report.sh computes medians and ratios.
#
#   QUIET_MAX     seconds to wait for an idle machine before a run; 0 does not wait (default 30)
#   FOREIGN_MAX   a run with a higher `foreign` percentage is repeated (default 10)
#   TRIES         the maximum number of attempts for one run (default 3)
#   BENCH_SHARES  CPU shares of the benchmark's control group (needs cgroup v1 and root)

TARGET=${TARGET:-server}
QUIET_MAX=${QUIET_MAX:-30}
FOREIGN_MAX=${FOREIGN_MAX:-10}
TRIES=${TRIES:-3}
BENCH_DIR=${BENCH_DIR:-${TMPDIR:-/tmp}/cairn-bench}
HERE=$(cd "$(dirname "$0")" && pwd)
BIN=${BIN:-$HERE/../../build/tests/bench}

note() { printf '%s %s\n' "$(date +%H:%M:%S)" "$*" >&2; }
fail() { note "$*"; exit 1; }
fig() { printf 'FIG %s\n' "$*"; }
now() { date +%s.%N; }
since() { awk -v a="$1" -v b="$(now)" 'BEGIN { printf "%.3f", b - a }'; }

# Join a dedicated control group for CPU accounting. Servers that the scripts start inherit it.
_group=
for _d in /sys/fs/cgroup/cpuacct /sys/fs/cgroup; do
    [ -w "$_d/cgroup.procs" ] && [ -z "$_group" ] || continue
    if mkdir -p "$_d/cairnbench" 2>/dev/null && echo $$ 2>/dev/null >"$_d/cairnbench/cgroup.procs"; then
        _group=$_d/cairnbench
    fi
done
if [ -n "${BENCH_SHARES:-}" ] && mkdir -p /sys/fs/cgroup/cpu/cairnbench 2>/dev/null; then
    echo "$BENCH_SHARES" >/sys/fs/cgroup/cpu/cairnbench/cpu.shares
    echo $$ >/sys/fs/cgroup/cpu/cairnbench/cgroup.procs
fi

_cpu_all() { awk '/^cpu / { idle = $5 + $6; for (i = 2; i <= 9; i++) t += $i; print t - idle, t }' /proc/stat; }
_cpu_own() { # Prints the benchmark's own CPU time in clock ticks.
    if [ -r "$_group/cpuacct.usage" ]; then
        awk -v hz="$(getconf CLK_TCK)" '{ printf "%d\n", $1 / 1e9 * hz }' "$_group/cpuacct.usage"
    elif [ -r "$_group/cpu.stat" ]; then
        awk -v hz="$(getconf CLK_TCK)" '/^usage_usec/ { printf "%d\n", $2 / 1e6 * hz }' "$_group/cpu.stat"
    else
        echo -1
    fi
}

cpu_begin() { _before="$(_cpu_all) $(_cpu_own)"; }
# Sets FOREIGN to the percentage of CPU time that unrelated processes have used since cpu_begin.
cpu_end() {
    FOREIGN=$(echo "$_before $(_cpu_all) $(_cpu_own)" | awk '{
        if ($3 < 0 || $5 <= $2) { print -1; exit }
        f = (($4 - $1) - ($6 - $3)) * 100 / ($5 - $2); printf "%.1f", (f < 0 ? 0 : f) }')
}
# Succeeds if other processes disturbed the last run, attempt number $1, and it should be repeated.
disturbed() {
    if [ "${FOREIGN%.*}" -gt "$FOREIGN_MAX" ] && [ "$1" -lt "$TRIES" ]; then
        note "others took $FOREIGN% of the CPU: taken again"
        return 0
    fi
    return 1
}

wait_quiet() {
    _i=0
    while [ "$_i" -lt "$QUIET_MAX" ]; do
        _a=$(_cpu_all)
        sleep 1
        _busy=$(echo "$_a $(_cpu_all)" | awk '{ printf "%d", ($3 - $1) * 100 / ($4 - $2 + 1) }')
        [ "$_busy" -le 12 ] && return 0
        _i=$((_i + 1))
    done
    [ "$QUIET_MAX" = 0 ] || note "still $_busy% busy after $QUIET_MAX s: measured anyway"
    return 0
}

percentiles() { # TAGS: reads latencies in microseconds from stdin
    sort -n | awk -v tag="$1" -v end="$2" '
        { v[NR] = $1 }
        END {
            if (!NR) exit
            split("50 95 99", p, " ")
            for (i = 1; i <= 3; i++) {
                n = int(NR * p[i] / 100) + 1
                if (n > NR) n = NR
                printf "FIG %s metric=p%s value=%.3f unit=ms %s\n", tag, p[i], v[n] / 1000, end
            }
            printf "FIG %s metric=max value=%.3f unit=ms %s\n", tag, v[NR] / 1000, end
        }'
}

pg_bin() { echo "${PGBIN:-$(ls -d /usr/lib/postgresql/*/bin 2>/dev/null | sort -V | tail -1)}"; }

# Connection options shared by the load scripts: -h -p -U -d as in psql.
HOST=127.0.0.1 PORT=5432 DBUSER=postgres DB=postgres
run_psql() { psql -X -q -t -A -v ON_ERROR_STOP=1 -h "$HOST" -p "$PORT" -U "$DBUSER" -d "$DB" "$@"; }
