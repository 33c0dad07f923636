#!/bin/sh
# ICU is replaced by one that reports the same version and sorts differently (other_icu.c), and then by one of another version.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/findings.sh"
start_with_icu "$1" 1f
q "CREATE COLLATION own (provider = icu, locale = 'de');
   CREATE TABLE person (name text COLLATE own, n numeric, city text COLLATE \"en-x-icu\", PRIMARY KEY (n, name)) WITH (tablets = 2);
   CREATE INDEX person_city ON person (city);
   CREATE TABLE note (id int PRIMARY KEY, body text COLLATE own UNIQUE);
   CREATE TABLE word (w text COLLATE own) PARTITION BY RANGE (w);
   CREATE TABLE word_low PARTITION OF word FOR VALUES FROM (MINVALUE) TO ('m');
   CREATE TABLE word_high PARTITION OF word FOR VALUES FROM ('m') TO (MAXVALUE);
   INSERT INTO person VALUES ('ann', 1, 'rome'), ('bob', 1, 'oslo');
   INSERT INTO note VALUES (1, 'x');
   INSERT INTO word VALUES ('a'), ('m'), ('z')"
q 'CREATE DATABASE other' && DB=other q "CREATE COLLATION own (provider = icu, locale = 'sv');
   CREATE TABLE t (k text COLLATE own PRIMARY KEY); INSERT INTO t VALUES ('k')"
ends 0 'whole as of' backup create "$DIR/backup" --pace 100
usable() {
    check "$1: the key finds rows" 'rome' "$(q "SELECT city FROM person WHERE n = 1 AND name = 'ann'")"
    check "$1: the key refuses duplicates" 1 "$(q "INSERT INTO person VALUES ('ann', 1)" | grep -c 'duplicate key')"
    check "$1: another database" k "$(DB=other q "SELECT k FROM t WHERE k = 'k'")"
}
refused() { q "$1" | grep -c 'another version of the collation'; }

stop_cluster
start_with_icu "$1" 1r
check 'old keys are refused' '1 1' "$(refused "INSERT INTO person VALUES ('ann', 1)") $(refused "INSERT INTO note VALUES (2, 'x')")"
q 'ALTER TABLE note SET (tablets = 3)'
check 'also after a change of tablets' 1 "$(refused "INSERT INTO note VALUES (2, 'x')")"
check 'findings' 'collation note_body_key, collation person_pkey, partition word_high, partition word_low, collation t_pkey' "$(findings)"
repair_all
usable 'after REINDEX'
check 'rows have moved' 'm a z' "$(q 'SELECT w FROM word_high ORDER BY w; TABLE word_low' | paste -sd ' ' -)"

stop_cluster
rm -r "$DIR/nodes"
start_with_icu "$1" 2r
ends 0 'restored' restore "$DIR/backup"
check 'the restore names the invalid tables' 'word_low word_high' \
    "$(sed -n 's/.*NOT VALID.*table "\([a-z_]*\)".*some rows contradict.*/\1/p' "$DIR/said" | paste -sd ' ' -)"
usable 'after a restore'
check 'findings after a restore' 'collation own, partition word_high, partition word_low, collation own' "$(findings)"
ends 0 ': 2 rows' restore "$DIR/backup" --table person --as person2
repair_all

stop_cluster
start_with_icu "$1" 2f
q 'REINDEX INDEX CONCURRENTLY person_city' && DB=other q 'REINDEX DATABASE other'
usable 'after REINDEX of another index'
q 'REINDEX INDEX CONCURRENTLY note_body_key'
check 'a job rebuilds an index of another ICU version' 'succeeded|true' \
    "$(q "SELECT state, cairn_check('note') ->> 'ok' FROM cairn_jobs WHERE kind = 'index' AND relid = 'note'::regclass" | without_progress)"
end_rounds
