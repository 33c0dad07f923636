#!/bin/sh
# An INSERT plans and locks only the partitions of its rows, and a statement that cannot prune needs
# little memory for each partition.
. "$(dirname "$0")/common.sh"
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
end_rounds
