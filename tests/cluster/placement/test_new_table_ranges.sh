#!/bin/sh
# A transaction spreads the tables and indexes that it creates over several groups, and commits or
# drops them in all of these.
. "$(dirname "$0")/../support/common.sh"
: "${OPTIMIZATIONS:=shuffle_ranges=retry,bulk_request_bytes=16384}"
use_ram_disk
start_cluster "$1"
ROWS='SELECT i AS id, md5(i::text) AS note FROM generate_series(1, 9000) i'
SUM=$(q "SELECT count(*), sum(hashtext(id || note)) FROM ($ROWS) t")
sum_of() { sql "$(node_url 2)" -c "SELECT count(*), sum(hashtext(id || note)) FROM $1" 2>&1; }
copy_into() { printf '%s\n' "COPY $1 FROM STDIN $2;" && q "COPY ($ROWS) TO STDOUT" && printf '%s\n' "$3\\."; }
script() { sql "$(node_url 1)" -v ON_ERROR_STOP=0 -f - 2>&1; }

check_silent 'CREATE TABLE AS' q "CREATE TABLE selected AS $ROWS; ALTER TABLE selected ADD n int DEFAULT 1"
check_silent 'an index' q 'CREATE UNIQUE INDEX ON selected (note)'
check_silent 'a view' q 'CREATE MATERIALIZED VIEW viewed AS TABLE selected; REFRESH MATERIALIZED VIEW viewed'
check_silent 'a rewrite' q 'BEGIN; ALTER TABLE selected ADD PRIMARY KEY (id); COMMIT'
check 'the groups before the commit' 3 "$(q "BEGIN; CREATE TABLE early AS $ROWS;
    SELECT count(DISTINCT group_id) FROM cairn_tablets WHERE relation = 'early'::regclass; COMMIT")"
check 'a rollback' 9000 "$(q "BEGIN; CREATE TABLE gone AS $ROWS; SELECT count(*) FROM gone; ROLLBACK")"
check 'COPY' 9000 "$({
    echo 'BEGIN ISOLATION LEVEL SERIALIZABLE; CREATE TABLE copied (id int PRIMARY KEY, note text); CREATE INDEX ON copied (note);'
    copy_into copied FREEZE ''
    echo 'UPDATE copied SET note = note WHERE id % 500 = 0; SELECT count(*) FROM copied; COMMIT'
} | script)"

check 'a new column in all groups' 9090 "$(q "BEGIN; CREATE TABLE widened AS $ROWS; ALTER TABLE widened ADD n int DEFAULT 1;
    SAVEPOINT s; DROP TABLE widened; ROLLBACK TO s;
    UPDATE widened SET n = 2 WHERE id % 100 = 0; COMMIT; SELECT sum(n) FROM widened")"

# The groups that joined during the failed COPY must still create the table, without the new index.
check 'a duplicate in an earlier group' 'duplicate key' "$({
    echo 'BEGIN; CREATE TABLE repeated (id int PRIMARY KEY, note text); SAVEPOINT s; CREATE INDEX ON repeated (note);'
    copy_into repeated '' '4500	twice
'
    echo "ROLLBACK TO s; ROLLBACK TO s; INSERT INTO repeated $ROWS; COMMIT"
} | script | sed -n 's/.*ERROR: *\([^ ]* [^ ]*\).*/\1/p')"

# A COPY into an existing table moves its end too, and can be prepared.
q 'CREATE TABLE prepared (id int PRIMARY KEY, note text)'
check 'PREPARE' '' "$({ echo 'BEGIN;' && copy_into prepared '' '' && echo "PREPARE TRANSACTION 'load'"; } | script)"

for node in 1 2 3; do stop_node $node; done
for node in 1 2 3; do start_node $node; done
eventually status status
check_silent 'COMMIT PREPARED' q "COMMIT PREPARED 'load'" 3
for table in selected viewed copied repeated prepared; do
    check "the rows of $table" "$SUM" "$(sum_of $table)"
done
check_silent 'a later write' q 'UPDATE repeated SET note = note WHERE id % 500 = 0'
ends 0 '"findings":[],"skipped":[]' check --json
end_rounds
