#!/usr/bin/env bash
# Tests that updates neither send nor log the long values that they leave unchanged, and that those values survive
# rollbacks, compaction, schema changes, a change of leader, resharding and a backup.
# shellcheck source=tests/cluster/support/common.sh
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
FIXED_LEADERS=1 start_cluster "$1"

node=1
run() { sql "$(node_url "$node")" "$@"; }
logged() {
    curl -s --noproxy '*' "$(node_http "$node")/metrics" | awk '/^cairn_log_appended_bytes/ { print $2 }'
}
# logs_little BYTES STATEMENT
logs_little() {
    local before bytes
    before=$(logged)
    run -c "$2" || exit 1
    bytes=$(($(logged) - before))
    check "node $node logs little for $2" yes "$([ "$before" -gt 0 ] && [ "$bytes" -lt "$1" ] && echo yes || echo "$bytes")"
}
# Prints the bytes that all nodes have read from files and sockets.
count_read() {
    for n in 1 2 3; do cat "/proc/$(node_pid "$n")/io"; done | awk '/^rchar/ { n += $2 } END { printf "%.0f\n", n }'
}
# reads_little COMMAND...: checks that no node reads or receives a value of the table "file".
reads_little() {
    local before bytes
    # Background work may read them meanwhile. They are too long to be cached, so any quiet run is proof.
    for _ in 1 2 3 4 5; do
        before=$(count_read)
        "$@" >/dev/null || exit 1
        bytes=$(($(count_read) - before))
        [ "$bytes" -lt 1500000 ] && break
        sleep 1
    done
    check "node $node reads little for $*" yes "$([ "$bytes" -lt 1500000 ] && echo yes || echo "$bytes")"
}
# after_update STATEMENT: runs the statement while another transaction updates a row of "file".
after_update() {
    run -c BEGIN -c 'UPDATE file SET n = n + 1 WHERE id = 1' -c "PREPARE TRANSACTION 'u'" || return
    run -c "$1" &
    sleep 0.1
    run -c "COMMIT PREPARED 'u'" && wait $!
}
INTACT='SELECT count(*) FROM doc WHERE body = document(seed)'

run <<'SQL' || exit 1
CREATE FUNCTION document(seed int) RETURNS text IMMUTABLE LANGUAGE sql RETURN repeat(md5(seed::text), 3000);
CREATE TABLE doc (id int PRIMARY KEY, views int, seed int, body text, updated_at timestamptz) WITH (tablets = 3);
CREATE INDEX ON doc (views);
CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.updated_at = now(); RETURN NEW; END';
INSERT INTO doc SELECT g, 0, g, document(g) FROM generate_series(1, 30) g;
CREATE TABLE note (id int PRIMARY KEY, title text, body text) WITH (tablets = 1);
INSERT INTO note SELECT g, '', repeat(md5(g::text), 200) FROM generate_series(1, 1500) g;
VACUUM FULL doc, note;
SQL
for node in 1 2 3; do
    logs_little 16384 'UPDATE doc SET views = views + 1 WHERE id = 1'
    logs_little 16384 'INSERT INTO doc VALUES (2, 1) ON CONFLICT (id) DO UPDATE SET views = doc.views + 1'
    logs_little 16384 'UPDATE doc SET views = 7, body = document(3) WHERE id = 3'
done

run <<'SQL' || exit 1
CREATE TABLE file (id int PRIMARY KEY, n int, name text UNIQUE, body text) WITH (tablets = 2);
CREATE INDEX ON file (length(body));
CREATE TABLE link (file int REFERENCES file);
INSERT INTO file SELECT id, 0, id, body FROM generate_series(1, 5) id,
    (SELECT string_agg(md5(g::text), '') AS body FROM generate_series(1, 100000) g) b;
VACUUM FULL file;
SQL
FILES='SELECT DISTINCT md5(body) FROM file'
before=$(count_read)
digest=$(run -c "$FILES")
check 'reads are counted' 1 $(($(count_read) - before > 5 * 1500000))
# The planner samples the table once.
for node in 1 2 3; do run -c 'ANALYZE file' -c "EXPLAIN SELECT FROM file, link WHERE n = file AND name > ''" >/dev/null; done
for node in 1 2 3; do
    reads_little run -c 'UPDATE file SET n = n + 1' -c "UPDATE file SET n = 0 WHERE name = '2' RETURNING name"
    reads_little run -c 'INSERT INTO file VALUES (1) ON CONFLICT (id) DO UPDATE SET n = file.n + 1' \
        -c 'INSERT INTO file VALUES (1), (2) ON CONFLICT (id) DO UPDATE SET n = file.n + 1'
    reads_little run -c 'MERGE INTO file USING (VALUES (1)) v (k) ON id = k WHEN MATCHED THEN UPDATE SET n = 5'
    reads_little after_update 'UPDATE file SET n = n + 1 WHERE id = 1; UPDATE file SET n = n + 1'
    reads_little after_update 'SELECT n FROM file WHERE id = 1 FOR UPDATE; INSERT INTO link VALUES (1)'
done
run -c 'DROP INDEX file_length_idx' || exit 1
reads_little run -c 'BEGIN; DELETE FROM file WHERE id > 3; ROLLBACK'
for node in 1 2 3; do check "the files on node $node" "$digest" "$(run -c "$FILES")"; done

run -c 'CREATE TRIGGER touch BEFORE UPDATE ON doc FOR EACH ROW EXECUTE FUNCTION touch()' || exit 1
logs_little 65536 'UPDATE doc SET views = views + 1'

check 'own writes and savepoints' '30 1 30 30 30' "$(run <<SQL | xargs
BEGIN;
UPDATE doc SET views = 0;
$INTACT;
SELECT count(*) FROM doc WHERE id = 4 AND body = document(4);
SAVEPOINT s;
UPDATE doc SET seed = -id, body = document(-id) WHERE id < 9;
UPDATE doc SET views = 1;
$INTACT;
ROLLBACK TO s;
DELETE FROM doc WHERE id IN (5, 6);
INSERT INTO doc VALUES (5, 0, 5, document(5)), (6, 0, 60, document(60));
UPDATE doc SET id = 70 WHERE id = 7;
INSERT INTO doc SELECT id FROM doc ON CONFLICT (id) DO UPDATE SET views = length(doc.body);
$INTACT;
COMMIT;
$INTACT AND views = 96000;
SQL
)"

NOTES='SELECT count(*) FROM note WHERE body = repeat(md5(id::text), 200) AND length(title) = 1800'
check 'a transaction that spills' '1500 1 1500' "$(run -c BEGIN -c "UPDATE note SET title = repeat('t', 1800)" \
    -c "$NOTES" -c "$NOTES AND id = 5" -c COMMIT -c "$NOTES" | xargs)"

check 'an added and a dropped column' '30 30' "$(run -c 'ALTER TABLE doc ADD extra text DEFAULT document(0)' \
    -c 'UPDATE doc SET views = 2' -c "$INTACT AND extra = document(0)" -c 'ALTER TABLE doc DROP extra' \
    -c 'UPDATE doc SET views = 3' -c "$INTACT" | xargs)"
ends 0 'findings: 0, skipped: 0' check
ends 0 'whole as of' backup create "$DIR/backup" --pace 100
ends 0 'restored public.note2' restore "$DIR/backup" --table note --as note2
check 'the restored rows' 1500 "$(run -c "${NOTES/note/note2}")"
check 'resharding' 1500 "$(run -c 'ALTER TABLE note SET (tablets = 2)' -c "$NOTES")"

run -c BEGIN -c 'UPDATE doc SET views = 4' -c "PREPARE TRANSACTION 'p'" -c 'VACUUM FULL doc' || exit 1
leader=$(leader_of doc)
kill_node "$leader"
node=$((leader % 3 + 1))
eventually run -c "$INTACT"
check 'a prepared update under a new leader' 30 "$(run -c "COMMIT PREPARED 'p'" -c "$INTACT AND views = 4")"
start_node "$leader"
wait_healthy

leader=$(leader_of file)
node=$((leader % 3 + 1))
check 'an open update under a new leader' "$digest $digest" "$(run -c BEGIN -c 'UPDATE file SET n = 1' \
    -c 'UPDATE file SET n = 2' -c "\\! kill -KILL $(node_pid "$leader")" -c 'UPDATE file SET n = n + 1' \
    -c "$FILES" -c COMMIT -c "$FILES WHERE n = 3" | xargs)"
start_node "$leader"
wait_healthy
ends 0 'findings: 0, skipped: 0' check
end_rounds
