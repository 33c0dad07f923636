#!/bin/sh
# Replacing a primary key under its lock copies the rows once. Outside a transaction block, both it
# and a deferrable key on an existing index are jobs, which do not block writers.
. "$(dirname "$0")/../support/common.sh"
: "${OPTIMIZATIONS:=online_rewrite_bytes=0}" "${TABLETS:=3}"
use_ram_disk
start_cluster "$1"
slt_everywhere "$1" tests/sql/pg/schema/key_swap.slt
round_is 'the answers are those of PostgreSQL' $?

run() { sql "$(node_url 1)" -c "$1"; }
count_jobs() { run "SELECT count(*) FROM cairn_jobs WHERE kind = 'rewrite'"; }
# Each copy of a row advances the sequence.
run "CREATE SEQUENCE copies;
    CREATE FUNCTION tally(n int) RETURNS int LANGUAGE plpgsql IMMUTABLE
        AS 'BEGIN RETURN n + 0 * nextval(''public.copies''); END';
    CREATE TABLE t (id int PRIMARY KEY, big bigint, n int);
    INSERT INTO t SELECT g, g, g FROM generate_series(1, 50) g;
    CREATE UNIQUE INDEX t_big ON t (big); CREATE UNIQUE INDEX t_n ON t (n);
    CREATE INDEX t_tally ON t (tally(n))" || exit 1
for drop in 'CONSTRAINT t_pkey' 'COLUMN id'; do
    check "rows copied with DROP $drop" 50 "$(run "BEGIN; LOCK t; ALTER SEQUENCE copies RESTART;
        ALTER TABLE t DROP $drop, ADD PRIMARY KEY USING INDEX t_big;
        SELECT nextval('copies') - 1; ROLLBACK")"
done
run 'DROP INDEX t_tally' || exit 1
for change in 'ADD UNIQUE USING INDEX t_n DEFERRABLE' 'DROP id, ADD PRIMARY KEY USING INDEX t_big'; do
    before=$(count_jobs)
    run "ALTER TABLE t $change" || exit 1
    check "jobs of $change" 1 $(($(count_jobs) - before))
done
end_rounds
