#!/bin/sh
# Checks that a query on a foreign table reveals neither its constants to the log, nor hidden rows.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
NODES=1 start_cluster "$1"
address=$(node_url 1 | sed 's#.*:\([0-9]*\)/.*#\1#')
q "CREATE EXTENSION postgres_fdw; CREATE ROLE ada; CREATE ROLE bob;
    CREATE TABLE archive (year int, owner name, unit text);
    INSERT INTO archive VALUES (2020, 'bob', 'hidden-text'), (2020, 'ada', 'day');
    CREATE SERVER old FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '127.0.0.1', port '$address', dbname 'cairn');
    CREATE USER MAPPING FOR PUBLIC SERVER old OPTIONS (user 'cairn', password_required 'false');
    CREATE TABLE report (year int, owner name, unit text) PARTITION BY LIST (year);
    CREATE FOREIGN TABLE far PARTITION OF report DEFAULT SERVER old OPTIONS (table_name 'archive');
    ALTER TABLE report ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON report USING (pg_has_role(owner, 'MEMBER'));
    CREATE VIEW mine WITH (security_barrier) AS SELECT * FROM far WHERE pg_has_role(owner, 'MEMBER');
    GRANT ALL ON report, mine TO ada"

leak="date_trunc(unit, timestamp '2020-05-05') > '2020-01-01'"
for table in report mine; do
    for statement in "SELECT unit FROM $table WHERE $leak" "SELECT min(unit) FROM $table WHERE $leak" \
        "UPDATE $table SET unit = unit WHERE $leak RETURNING unit" "DELETE FROM $table WHERE $leak RETURNING unit"; do
        check "$statement" day "$(q "BEGIN; SET ROLE ada; $statement; ROLLBACK")"
    done
done
check 'a comparison is still sent' 1 \
    "$(q "SET ROLE ada; EXPLAIN SELECT unit FROM report WHERE year = 2020 AND $leak" | grep -c 'Remote SQL.*2020')"

check 'the logged statements' 0 "$(q "SET auto_explain.log_min_duration = 0; SELECT count(*) FROM far WHERE unit = E'secret\\\\a';
    UPDATE far SET unit = 'secret-b' WHERE year = 987654; DELETE FROM far WHERE year IN (987654, 9876543)")"
has_plans() { [ "$(grep -ac 'statement_plan.*Remote SQL' "$(node_store 1).log")" = 3 ]; }
eventually has_plans
check_absent 'their constants' 'secret|987654' grep -ao 'Remote SQL.*' "$(node_store 1).log"
end_rounds
