#!/bin/sh
# The routines that cluster version 12 stored (stores/routines.sql) ignored collations and domains. The
# upgrade and a restore give them today's meaning, repair or report what relied on the old one, and
# change no row.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/findings.sh"
. "$(dirname "$0")/../support/stores.sh"
unpack_store routines
NODES=1 start_cluster "$1"

try() { q "BEGIN; $1; ROLLBACK"; }
reported() { q 'SELECT cairn_status()' | grep -oE '(index|table) (word|game|part)[a-z_]*' | sort -u | xargs; }
search="SELECT w FROM word WHERE fold(w) = 'ı'"
filler="INSERT INTO word SELECT generate_series(1, 3000); ANALYZE word"
has_new_meaning() {
    check "$1: routines" 'ı|Iı' "$(q "SELECT fold(w), inlined(w, 'I') FROM word")"
    check "$1: a search" I "$(q "$search")"
    check "$1: a partition key" part_late "$(try "INSERT INTO part VALUES ('Z') RETURNING tableoid::regclass")"
    check "$1: operators in a view and in routines" '2|1|-1|-1-1-2-1|-1' "$(q 'TABLE sums')"
    check "$1: operators in a table" 4 "$(try 'INSERT INTO game VALUES (2) RETURNING twice')"
    check "$1: a trigger" tt "$(try "INSERT INTO person VALUES ('a@b') RETURNING note")"
    check "$1: no row has changed" 'I|i|Z' "$(q 'SELECT * FROM word, part_early')"
}
is_migrated() { reported && [ "$(reported)" = 'table part_early table word' ]; }
check_migration() {
    eventually is_migrated
    has_new_meaning "$1"
    check "$1: a check" 1 "$(try "INSERT INTO word VALUES ('II')" | grep -c 'violates check constraint')"
    check "$1: the violated check" word_w_check "$(q 'SELECT conname FROM pg_constraint WHERE NOT convalidated')"
    check "$1: the index is read" 1 "$(try "$filler; EXPLAIN $search" | grep -c word_fold)"
    check "$1: and finds the row" I "$(try "$filler; $search")"
    check "$1: findings" 'partition part_early, generated folded' "$(findings)"
}

has_new_meaning 'after the start'
check 'an outdated unique index' 1 "$(try "INSERT INTO word VALUES ('I')" | grep -c 'until it is rebuilt')"
check 'the indexes wait' 'index game_all index word_fold index word_inlined' "$(reported)"
ends 0 'whole as of' backup create "$DIR/backup" --pace 100
ends 0 'is finalized' upgrade finalize --wait
check_migration 'after finalizing'

q 'ALTER TABLE word DROP CONSTRAINT word_w_check' # It would refuse the repair of its row.
findings >/dev/null
repair_all
is_repaired() { [ -z "$(reported)" ]; }
eventually is_repaired
stop_cluster

rm -r "$DIR/nodes"
NODES=1 start_cluster "$1"
ends 0 'restored' restore "$DIR/backup"
check_migration 'after a restore'
end_rounds
