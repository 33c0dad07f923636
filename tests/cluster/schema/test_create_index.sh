#!/bin/sh
# CREATE INDEX blocks writers to the table on every node, but skips a dead node. Here that node
# restarts before the index is committed and writes to the table without knowing of the index. The
# acknowledged row must be in the index.
. "$(dirname "$0")/../support/common.sh"
start_cluster "$1"

# Opens a persistent session. `say FD TEXT` sends a statement, and `heard NAME N` waits until N
# statements have finished.
session() {
    mkfifo "$DIR/$1.in"
    : >"$DIR/$1.out"
    psql -X -q -A -t "$(node_url "$2")" <"$DIR/$1.in" >"$DIR/$1.out" 2>&1 &
}
say() { echo "$2; SELECT 'done';" >&"$1"; }
heard() {
    i=0
    while [ "$(grep -c '^done$' "$DIR/$1.out")" -lt "$2" ]; do
        i=$((i + 1))
        [ "$i" -lt 1200 ] || return 1
        sleep 0.05
    done
}

sql "$(node_url 1)" -c 'CREATE TABLE filled (id int PRIMARY KEY, v int)' \
    -c 'INSERT INTO filled SELECT i, i FROM generate_series(1, 100) i' || exit 1
dead=$(($(leader_of filled) % 3 + 1))
session maker $((dead % 3 + 1))
exec 3>"$DIR/maker.in"
kill_node "$dead"
say 3 'BEGIN; CREATE INDEX filled_v ON filled (v)'
heard maker 1 || exit 1
start_node "$dead"
until sql "$(node_url "$dead")" -c 'SELECT 1' >"$DIR/up" 2>&1; do sleep 0.05; done
session writer "$dead"
exec 4>"$DIR/writer.in"
say 4 'INSERT INTO filled VALUES (1003, 1003)'
sleep 1 # This is long enough for the write to finish if it is wrongly not blocked.
say 3 'COMMIT'
heard maker 2 && heard writer 1
exec 3>&- 4>&-
# One of these reads the table and the other the index, whichever the planner finds cheaper.
by_id=$(sql "$(node_url 1)" -c 'SELECT v FROM filled WHERE id > 1000')
by_v=$(sql "$(node_url 1)" -c 'SELECT id FROM filled WHERE v = 1003')
[ "$by_id $by_v" = '1003 1003' ]
round_is "node $dead back during CREATE INDEX; its row by id: $by_id, by the index: $by_v" $?
end_rounds
