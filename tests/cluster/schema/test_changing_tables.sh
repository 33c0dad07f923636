#!/bin/sh
# Two sessions run all kinds of DDL (changes.txt) while clients write to the tables and nodes are
# killed, paused and stopped. No acknowledged write may be lost, every index must match its table,
# and constraints must hold. Writers to other tables (schema `quiet`) should see little delay.
# SECONDS_LONG=1800 selects the long version.
. "$(dirname "$0")/../support/common.sh"
SECONDS_LONG=${SECONDS_LONG:-15}
LIST=$(dirname "$0")/changes.txt
start_cluster "$1"
make_tables

quiet() { echo "$1" | sed 's/\([^,]*\)/\1?options=-csearch_path%3Dquiet/g'; }
sql "$(node_url 1)" -c 'CREATE SCHEMA quiet' || exit 1
sql "$(quiet "$(node_url 1)")" -c 'CREATE TABLE acked (id bigint PRIMARY KEY, writer int)' \
    -c 'CREATE TABLE spread (id bigint PRIMARY KEY, writer int) WITH (tablets = 3)' \
    -c 'CREATE TABLE tally (id int PRIMARY KEY, n bigint)' -c 'INSERT INTO tally VALUES (0, 0), (1, 0)' || exit 1

# changer SEED runs random lines of changes.txt on alternating nodes until $DIR/enough exists.
changer() {
    n=0
    while [ ! -e "$DIR/enough" ]; do
        n=$((n + 1))
        line=$(awk -v seed="$1$n" '!/^#/ { l[++n] = $0 } END { srand(seed); print l[1 + int(rand() * n)] }' "$LIST")
        said=$(PGCONNECT_TIMEOUT=5 psql -X -q -A -t -v ON_ERROR_STOP=1 -v VERBOSITY=sqlstate \
            "$(node_url $((($1 + n) % 3 + 1)))" -c "SET lock_timeout = '5s'" -c "$line" 2>&1 >/dev/null | grep -o 'ERROR.*' | head -n 1)
        printf '%s\t%s\n' "${said:-ok}" "$line" >>"$DIR/changes.$1"
    done
}

# Disrupts one node at a time, and logs the start and end (in ns) and the node to $DIR/harmed.
harm() {
    victim=$(($1 % 3 + 1))
    since=$(date +%s%N)
    case $(($1 % 4)) in
    0) kill_node "$victim" && sleep 1 && start_node "$victim" ;;
    1) pause_node "$victim" && sleep 0.3 && kill -CONT "$(node_pid "$victim")" ;;
    2) stop_node "$victim" && start_node "$victim" ;;
    3) pause_node "$victim" && sleep 3 && kill -CONT "$(node_pid "$victim")" ;;
    esac
    echo "$since $(date +%s%N) $victim" >>"$DIR/harmed"
}

# Prints the highest latency of a successful write, and the highest on a node that was not being
# disrupted at the time.
longest() {
    awk 'NR == FNR { since[NR] = $1; until[NR] = $2; victim[NR] = $3; n = NR; next }
        $1 != "A" { next }
        { wait = ($4 - $3) / 1e6; if (wait > all) all = wait }
        wait > others {
            for (i = 1; i <= n && !(victim[i] == $5 && $3 < until[i] && $4 > since[i]); i++);
            if (i > n) others = wait
        }
        END { printf "%d ms, at nodes that stood %d ms", all, others }' "$DIR/harmed" "$QUIET_BOOK"
}

# Checks that an ordered scan of each index returns the same rows as a scan of its table.
check_indexes() {
    sql "$(node_url 1)" -F '|' -c "SELECT indrelid::regclass, indexrelid::regclass, pg_get_indexdef(indexrelid) LIKE '% USING gin %',
            string_agg(pg_get_indexdef(indexrelid, k, true), ', ' ORDER BY k),
            string_agg(pg_get_indexdef(indexrelid, k, true) || repeat(' DESC', indoption[k - 1] % 2), ', ' ORDER BY k),
            coalesce(min(pg_get_expr(indpred, indrelid)), 'true')
        FROM pg_index, generate_series(1, indnkeyatts) k GROUP BY indrelid, indexrelid" >"$DIR/indexes" || return 1
    bad=0
    while IFS='|' read -r table name inverted columns keys predicate; do
        way="ORDER BY $keys"
        [ "$inverted" = f ] || way="AND $columns && ARRAY(SELECT DISTINCT unnest($columns) FROM $table)"
        sql "$(node_url 2)" -c "SELECT $columns FROM $table WHERE coalesce($predicate, false)" >"$DIR/whole" || bad=1
        sql "$(node_url 3)" -c "SELECT $columns FROM $table WHERE $predicate $way" >"$DIR/through" || bad=1
        whole=$(LC_ALL=C sort "$DIR/whole" | md5sum)
        through=$(LC_ALL=C sort "$DIR/through" | md5sum)
        [ "$whole" = "$through" ] || { bad=1; echo "index $name differs from its table"; }
    done <"$DIR/indexes"
    return $bad
}

start_load
changing=$LOAD_PID
QUIET_BOOK=$DIR/quiet.book
touch "$QUIET_BOOK"
"$BUILD/tests/cluster/load" write --url "$(quiet "$URLS")" --book "$QUIET_BOOK" --writers 4 &
bystanders=$!
changer 1 &
one=$!
changer 2 &
two=$!
end=$(($(date +%s) + SECONDS_LONG))
round=0
while [ "$(date +%s)" -lt "$end" ]; do
    sleep 2
    harm $((round = round + 1))
    wait_healthy || break
done
touch "$DIR/enough"
wait "$one" "$two"
kill -TERM "$bystanders"
wait "$bystanders"
stuck=$?
LOAD_PID=$changing
stop_load && [ $stuck -eq 0 ] && wait_healthy
round_is "$round times harmed; changes: $(cat "$DIR"/changes.? | cut -f 1 | sort | uniq -c | sort -rn | awk '{ $1 = $1 } 1' | paste -sd, -)" $?
check_load 40001,40P01,57P,08,40003,lost >"$DIR/check"
round_is "tables that changed: $(cat "$DIR/check")" $?
"$BUILD/tests/cluster/load" check --url "$(quiet "$URLS")" --book "$QUIET_BOOK" --allow 40001,57P,08,40003,lost >"$DIR/check"
round_is "others: $(cat "$DIR/check"), longest answer $(longest)" $?
check_indexes >"$DIR/check" 2>&1
round_is "indexes: $(wc -l <"$DIR/indexes") compared $(cat "$DIR/check")" $?
sql "$(node_url 1)" -c "SET lock_timeout = '10s'" -c 'ALTER TABLE acked ADD COLUMN at_last int' -c 'INSERT INTO acked (id, writer) VALUES (1000000000, 0)' >"$DIR/check" 2>&1
round_is "no lock is left $(cat "$DIR/check")" $?
end_rounds
