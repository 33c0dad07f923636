#!/bin/sh
# The SQL tests of ALTER TABLE pass when even the smallest tables are rewritten online.
. "$(dirname "$0")/../support/common.sh"
: "${OPTIMIZATIONS:=online_rewrite_bytes=0,rewrite_step_rows=64,rewrite_suspect_keys=100}" "${TABLETS:=3}"
use_ram_disk
start_cluster "$1"
slt_everywhere "$1" tests/sql/pg/schema/alter_table.slt tests/sql/pg/schema/alter_online.slt tests/sql/pg/schema/retype_using.slt
round_is 'the answers are those of PostgreSQL' $?
check 'the rewrites were jobs' t "$(sql "$(node_url 1)" -c "SELECT count(*) > 20 FROM cairn_jobs WHERE kind = 'rewrite'")"
check 'USING can use ctid and temporary objects' 5 "$(sql "$(node_url 1)" \
    -c "CREATE TABLE t AS SELECT 'a' AS v" -c 'ALTER TABLE t ALTER v TYPE text USING ctid::text' \
    -c 'CREATE TEMP SEQUENCE s START 5' -c "ALTER TABLE t ALTER v TYPE int USING nextval('s')" -c 'TABLE t')"
end_rounds
