# shellcheck shell=sh disable=SC2034
# Starts a cluster for tests that count the rows that statements read. Source it after common.sh.
# It sets $url to a node that does not lead, and $sharded to a table option. With LOCALE in the
# environment, the database has that locale.

# use_locale NAME points $url to a new database with that locale.
use_locale() {
    sql "$url" -c "CREATE DATABASE \"$1\" LOCALE '$1'" || exit 1
    url=${url%/*}/$1
}

if [ -n "${REFERENCE:-}" ]; then
    url=$REFERENCE sharded=
else
    use_ram_disk
    FIXED_LEADERS=1 FIXED_PLANS=1 start_cluster "$1"
    url=${URLS##*,} sharded='WITH (tablets = 3)'
    [ -z "${LOCALE:-}" ] || use_locale "$LOCALE"
fi

# reads ROWS_MAX ANSWER STATEMENT... runs the statements in a transaction that it rolls back.
reads() {
    rows_max=$1 answer=$2
    shift 2
    output=$(printf '%s;\n' BEGIN "$@" \
        'SELECT sum(seq_tup_read + coalesce(idx_tup_fetch, 0)) FROM pg_stat_xact_user_tables' ROLLBACK |
        sql "$url" 2>&1)
    check "$*" "$answer" "$(echo "$output" | sed '$d' | paste -sd ' ')"
    [ -z "${OPTIMIZATIONS:-}${REFERENCE:-}" ] || return 0
    rows=$(echo "$output" | tail -n 1)
    [ "$rows" -le "$rows_max" ] && rows="at most $rows_max"
    check "rows read by $*" "at most $rows_max" "$rows"
}
ALL=1000000 # The limit for a statement of which only the answer matters.
