#!/bin/sh
# An INSERT plans and locks only the partitions of its rows, and a statement that cannot prune needs
# little memory for each partition. COPY reuses its plan for as long as that is valid.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/metrics.sh"
export NODES=1 CORES=1
use_ram_disk
start_cluster "$1"
URL=$(node_url 1)
# partitions COUNT TABLE BOUND: BOUND is an SQL expression of g that gives a partition's bound.
partitions() {
    echo "SELECT format('CREATE TABLE $2_%s PARTITION OF $2 FOR VALUES %s', g, $3) FROM generate_series(0, $1 - 1) g \\gexec"
}
sql "$URL" <<EOF || exit 1
BEGIN;
CREATE TABLE r (id int, k int, PRIMARY KEY (k, id)) PARTITION BY RANGE (k);
CREATE INDEX ON r (id);
$(partitions 400 r "format('FROM (%s) TO (%s)', g, g + 1)")
CREATE TABLE h (k int) PARTITION BY HASH (k);
$(partitions 32 h "format('WITH (modulus 32, remainder %s)', g)")
CREATE TABLE e (id int, at timestamptz DEFAULT now()) PARTITION BY RANGE (at);
$(partitions 130 e "format('FROM (%L) TO (%L)', current_date + g - 60, current_date + g - 59)")
CREATE TABLE d (id int, day date DEFAULT current_date) PARTITION BY LIST (day);
$(partitions 130 d "format('IN (%L)', current_date + g - 60)")
COMMIT;
EOF
# locked STATEMENT prints how many partitions the statement locks.
locked() {
    sql "$URL" -c BEGIN -c "$1" -c "SELECT count(DISTINCT relation) FROM pg_locks
        WHERE pid = pg_backend_pid() AND relation::regclass::text ~ '^._[0-9]+$'" -c ROLLBACK 2>&1
}
check "constants" 2 "$(locked 'INSERT INTO r VALUES (1, 5), (2, 300), (3, 5)')"
check "parameters" 2 "$(locked 'PREPARE p (int, int) AS INSERT INTO r VALUES (1, $1), (2, $2); EXECUTE p (7, 9)')"
check "hash partitions" 1 "$(locked 'INSERT INTO h VALUES (1), (1)')"
check "now()" 1 "$(locked 'INSERT INTO e (id) SELECT generate_series(1, 3)')"
check "now() in several rows" 1 "$(locked 'INSERT INTO e VALUES (1, now()), (2, DEFAULT)')"
check "current_date" 1 "$(locked 'INSERT INTO d (id) VALUES (1)')"
check "a prepared statement follows the time zone" 2 "$(locked "PREPARE p AS INSERT INTO d (id) VALUES (1);
    SET timezone = -12; EXECUTE p; SET timezone = 14; EXECUTE p")"
check "a row may change the time zone" 130 "$(locked "INSERT INTO d VALUES (length(set_config('timezone', '14', true)))")"
check "a cursor follows the time zone of its first FETCH" "" "$(sql "$URL" -c "DO 'DECLARE c refcursor; i int; BEGIN
    SET timezone = -12; OPEN c FOR INSERT INTO d VALUES (1) RETURNING id; SET timezone = 14; FETCH c INTO i; END'" 2>&1)"

limited() { sql "$URL" -c "SET statement_mem_limit = '24MB'" -c "$1" 2>&1; }
check "INSERT ... SELECT fits" "" "$(limited 'INSERT INTO r SELECT g, g FROM generate_series(0, 399) g')"
check "a search fits" 7 "$(limited 'SELECT k FROM r WHERE id = 7')"
check "the newest row fits" 399 "$(limited 'SELECT id FROM r ORDER BY k DESC, id DESC LIMIT 1')"
check "DELETE fits" 7 "$(limited 'DELETE FROM r WHERE id = 7 RETURNING k')"

plans_made() { metric_sum 1 sql_plans_cached; }
# copy TARGET ROW [OPTIONS] copies one row as the role $ROLE, and prints the SQLSTATE if that fails.
copy() {
    echo "$2" | sql "$URL" -v VERBOSITY=sqlstate -c "SET ROLE ${ROLE:-NONE}" \
        -c "COPY $1 FROM STDIN (FORMAT csv${3:-})" 2>&1 | sed 's/^ERROR: *//'
}
before=$(plans_made)
check "repeated COPY" "" "$(for k in 1 100 200 300; do copy r "1000,$k"; done)"
check "repeated COPY is planned once" 1 $(($(plans_made) - before))
check "each partition is locked once" 400 "$(sql "$URL" -c BEGIN -c 'INSERT INTO r SELECT 1001, generate_series(1, 2)' \
    -c 'INSERT INTO r SELECT 1002, generate_series(1, 2)' -c "SELECT count(*) FROM pg_locks
    WHERE pid = pg_backend_pid() AND relation::regclass::text ~ '^r_[0-9]+$'" -c ROLLBACK)"

sql "$URL" <<'EOF' || exit 1
CREATE TABLE c (k int, v int DEFAULT 7) PARTITION BY RANGE (k);
CREATE TABLE c_low PARTITION OF c FOR VALUES FROM (0) TO (10) PARTITION BY LIST (k);
CREATE TABLE c_1 PARTITION OF c_low FOR VALUES IN (1, 11);
CREATE FUNCTION shift() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.k = 5; RETURN NEW; END';
CREATE ROLE loader;
GRANT INSERT ON c TO loader;
EOF
drain() { sql "$URL" -c "WITH d AS (DELETE FROM c RETURNING v) SELECT string_agg(v::text, ' ' ORDER BY v) FROM d"; }
check "column lists and options have their own plans" "2 3 4 7 7" \
    "$(copy c 1,2; copy 'c (v, k)' 3,1; copy 'c (k, v)' 1,4; copy 'c (k)' 1; copy c 1,D ", DEFAULT 'D'"; drain)"
check "the bound of the target itself" 23514 "$(copy c_low 11,1)"
# changed DDL ROW WANTED: a COPY whose plan was cached before the DDL must see the change.
changed() {
    copy c 99,0 >/dev/null
    sql "$URL" -c "$1" || exit 1
    check "COPY after $1" "$3" "$(copy c "$2")"
}
changed 'CREATE TABLE c_2 PARTITION OF c_low FOR VALUES IN (2)' 2,1 ""
changed 'CREATE UNIQUE INDEX ON c_2 (v)' 2,1 23505
changed 'TRUNCATE c_2' 2,1 ""
changed 'ALTER TABLE c_2 ADD CHECK (v > 0)' 2,0 23514
changed 'ALTER TABLE c_1 ADD FOREIGN KEY (v) REFERENCES c_2 (v)' 1,9 23503
changed 'CREATE TRIGGER shift BEFORE INSERT ON c_1 FOR EACH ROW EXECUTE FUNCTION shift()' 1,1 23514
changed 'DROP TRIGGER shift ON c_1' 1,1 ""
changed 'ALTER TABLE c_low DETACH PARTITION c_1' 1,1 23514
changed 'ALTER TABLE c ADD w int' 2,2,2 ""
sql "$URL" -c 'TRUNCATE c CASCADE' 2>/dev/null
check "COPY after a new default" "7 8" \
    "$(copy 'c (k)' 2; sql "$URL" -c 'ALTER TABLE c ALTER v SET DEFAULT 8'; copy 'c (k)' 2; drain)"
ROLE=loader
changed 'REVOKE INSERT ON c FROM loader' 2,3,3 42501
end_rounds
