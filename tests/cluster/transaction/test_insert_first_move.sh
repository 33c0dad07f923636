#!/bin/sh
# An INSERT of ascending keys does not deadlock if its table's first tablet moves just after the
# executor has found the table undivided (transactions.md, W10). Each round uses a new table, and about
# one round in fifty meets such a move.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
OPTIMIZATIONS=shuffle_ranges=retry FIXED_LEADERS=1 NODES=1 CORES=2 start_cluster "$1"

print_round() {
    insert="INSERT INTO $1 SELECT i, ARRAY[0, i] FROM generate_series"
    pause='DO $$ BEGIN PERFORM pg_sleep(random() / 50); END $$'
    cat <<END
a> CREATE TABLE $1 (id int PRIMARY KEY, a int[]); CREATE INDEX ON $1 USING gin (a); $pause
CREATE TABLE
CREATE INDEX
DO
a> BEGIN; $insert(1500, 1500) i; $pause
BEGIN
INSERT 0 1
DO
b> $insert(1, 2100) i
waits
a> $insert(1501, 2100) i; ROLLBACK
INSERT 0 600
ROLLBACK
b<
INSERT 0 2100
a> DROP TABLE $1
DROP TABLE
END
}

pids=
for table in first second third; do
    for _ in $(seq 80); do print_round "$table"; done >"$DIR/$table.iso"
    "$1/tests/sql/iso" --url "$URLS" "$DIR/$table.iso" >"$DIR/$table.said" &
    pids="$pids $!"
done
for pid in $pids; do
    wait "$pid"
    result=$?
    round_is "no INSERT fails: $(cat "$DIR"/*.said)" $result
done
end_rounds
