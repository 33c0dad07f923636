#!/bin/sh
# A lock has ended on every node when its client learns of the release (transactions.md, S38). The
# nodes are far apart, so the next client is faster than any message between them.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
export REGIONS=fra,ams,iad DELAYS=20 NODES=3
start_cluster "$1"
sql "$(node_url 1)" -c 'CREATE TABLE t (id int PRIMARY KEY); CREATE VIEW v AS SELECT 1 AS one;
    CREATE TABLE sharded (id int PRIMARY KEY) WITH (tablets = 3)' || exit 1

# print_round RELATION MODE STATEMENT ANSWER END ANSWER
print_round() {
    cat <<END
a> BEGIN; SAVEPOINT s; $3
BEGIN
SAVEPOINT
$4
a> $5
$6
b> BEGIN; LOCK $1 IN $2 MODE NOWAIT; ROLLBACK
BEGIN
LOCK TABLE
ROLLBACK
END
    case $5 in COMMIT | ROLLBACK) ;; *) printf 'a> ROLLBACK\nROLLBACK\n' ;; esac
}

for relation in t sharded v; do
    for mode in 'ACCESS SHARE' 'ACCESS EXCLUSIVE'; do
        print_round $relation "$mode" "LOCK $relation" 'LOCK TABLE' COMMIT COMMIT
        print_round $relation "$mode" "LOCK $relation" 'LOCK TABLE' ROLLBACK ROLLBACK
        print_round $relation "$mode" "LOCK $relation" 'LOCK TABLE' 'ROLLBACK TO s' ROLLBACK
    done
done >"$DIR/locks.iso"

for relation in t sharded; do
    print_round $relation 'ROW EXCLUSIVE' "ALTER TABLE $relation ADD n int" 'ALTER TABLE' ROLLBACK ROLLBACK
    print_round $relation 'ROW EXCLUSIVE' "ALTER TABLE $relation ADD n int" 'ALTER TABLE' COMMIT COMMIT
    print_round $relation SHARE "LOCK $relation IN SHARE UPDATE EXCLUSIVE MODE" 'LOCK TABLE' COMMIT COMMIT
    print_round $relation SHARE "INSERT INTO $relation SELECT generate_series(1, 9)" 'INSERT 0 9' COMMIT COMMIT
done >"$DIR/changes.iso"

for end in COMMIT ROLLBACK 'ROLLBACK TO s'; do
    cat <<END
a> BEGIN; SAVEPOINT s; DO 'BEGIN PERFORM pg_advisory_xact_lock(1); END'
BEGIN
SAVEPOINT
DO
a> $end
${end%% *}
b> DO 'BEGIN ASSERT pg_try_advisory_xact_lock(1); END'
DO
END
done >"$DIR/advisory.iso"

for name in locks changes advisory; do
    "$1/tests/sql/iso" --url "$URLS" "$DIR/$name.iso" >"$DIR/said"
    result=$?
    round_is "$name: $(cat "$DIR/said")" $result
done
end_rounds
