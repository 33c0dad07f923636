#!/bin/sh
# Tests the events of the catalog, the advice of the missing-index insight, and temp_file_limit.
# test_console_history.sh covers waits and deadlocks.
. "$(dirname "$0")/../support/common.sh"
SETTINGS='history_interval = 500' start_cluster "$1"

on() { printf '%s\n' "$2" | sql "$(node_url "$1")" -v ON_ERROR_STOP=0 2>&1 | paste -sd ' ' -; }
gives() { got=$(on 1 "$2") && echo "$got" && [ "$got" = "$1" ]; }

# ---- events ----
on 2 "CREATE TABLE gone (n text DEFAULT 'hush'); CREATE VIEW gone_too AS TABLE gone;
    BEGIN; DROP TABLE gone CASCADE; ROLLBACK; ANALYZE gone; CREATE TEMP TABLE gone_soon (n int);
    BEGIN; ALTER TABLE gone ADD m int; SAVEPOINT s; ALTER TABLE gone DROP m; ROLLBACK TO s; COMMIT;
    TRUNCATE gone; CREATE ROLE ann PASSWORD 'hush'; ALTER SYSTEM SET lock_timeout = '1h';" >/dev/null
before=$(on 3 'SELECT now()')
on 3 "DO 'BEGIN DROP TABLE gone CASCADE; END'" >/dev/null
check 'committed changes' "created|CREATE TABLE gone (n text DEFAULT \$1) altered|ALTER TABLE gone ADD m int \
altered|TRUNCATE gone dropped|DROP TABLE gone CASCADE" \
    "$(on 1 "SELECT event, query FROM cairn_history_events WHERE object = 'public.gone' ORDER BY event_time")"
check 'all dropped objects, with their time' '3|public.gone|t 3|public.gone_too|t' \
    "$(on 1 "SELECT node_id, object, event_time BETWEEN '$before' AND now() FROM cairn_history_events
             WHERE event = 'dropped' ORDER BY 2")"
check 'a setting' 'lock_timeout was changed from its default to 1h.' \
    "$(on 1 "SELECT detail FROM cairn_history_events WHERE event = 'setting_changed' AND detail ~ 'lock'")"
check 'no constants or temporary objects' 0 \
    "$(on 1 "SELECT count(*) FROM cairn_history_events e WHERE e::text ~ 'hush|gone_soon'")"
for view in events waits deadlocks; do
    check "privilege for $view" 1 "$(on 1 "SET ROLE ann; TABLE cairn_history_$view" | grep -c 'permission denied')"
done

# ---- missing indexes ----
check 'tables' '' "$(on 1 'CREATE SCHEMA shop; SET search_path = shop;
    CREATE TABLE buyer (id int PRIMARY KEY, email text UNIQUE);
    CREATE TABLE sale (id int PRIMARY KEY, buyer_id int REFERENCES buyer, a int, b int, c int, paid bool);
    CREATE INDEX ON sale (c) WHERE a < 0; CREATE INDEX ON sale (paid);
    CREATE TABLE visit (day int, code text) PARTITION BY LIST (day);
    CREATE TABLE visit_0 PARTITION OF visit FOR VALUES IN (0);
    CREATE TABLE visit_1 (code text, day int); ALTER TABLE visit ATTACH PARTITION visit_1 DEFAULT;
    INSERT INTO buyer SELECT g, g FROM generate_series(1, 5001) g;
    INSERT INTO sale SELECT g, 1 + r % 5000, r, r, r, g % 2 = 0
        FROM generate_series(1, 30000) g, mod(g * 7919, 30000) r;
    INSERT INTO visit SELECT g % 2, md5(g::text) FROM generate_series(1, 30000) g; ANALYZE')"
check 'advice for a partitioned table' 'ON shop.visit (code)' \
    "$(on 1 "EXPLAIN (ADVISE) SELECT * FROM shop.visit WHERE code = '7'" | grep -o 'ON shop.*')"
on 2 "SET search_path = shop; $(for i in $(seq 1000 1019); do
    echo "SELECT sale.id FROM sale JOIN buyer ON buyer.id = buyer_id WHERE email = '$i';
          SELECT * FROM sale WHERE a = $i OR b = $i; SELECT * FROM sale WHERE c = $i AND paid;
          SELECT * FROM visit WHERE code = md5('$i'); SELECT sum(day) FROM visit;"
done)" >/dev/null
eventually gives 'shop.sale (a); shop.sale (b); shop.sale (buyer_id); shop.sale (c); shop.visit (code);' \
    "SELECT substring(advice FROM 'shop.*') FROM cairn_insights WHERE kind = 'missing_index' ORDER BY 1"

# ---- what monitors look at ----
check 'a foreign key check scans an index' t "$(on 2 "CREATE INDEX by_buyer ON shop.sale (buyer_id);
    DELETE FROM shop.buyer WHERE id = 5001; SELECT pg_stat_get_numscans('shop.by_buyer'::regclass) > 0")"
ids='SELECT backend_xid = txid_current_if_assigned()::text::xid8::xid, age(backend_xmin) >= 0
     FROM pg_stat_activity WHERE pid = pg_backend_pid()'
check 'transaction IDs' 't|t' "$(on 2 "BEGIN; INSERT INTO shop.buyer VALUES (0); $ids; ROLLBACK")"

# ---- temporary files ----
rows="SELECT repeat(md5(g::text), 8) FROM generate_series(1, 40000) g"
sort="SELECT count(*) FROM ($rows ORDER BY 1 OFFSET 1) s;"
small="SET statement_mem_limit = '8MB'; SET temp_file_limit"
refusal='ERROR:  temporary file size exceeds temp_file_limit (100kB)'
check 'a sort' "$refusal" "$(on 2 "$small = 100; $sort")"
check 'a held cursor' "$refusal" "$(on 2 "$small = 100; DECLARE c CURSOR WITH HOLD FOR $rows")"
on 2 "CREATE TABLE wide (t) AS $rows" >/dev/null
check 'a sort on the nodes of the data' "$refusal" "$(on 3 "$small = 100; SELECT FROM wide ORDER BY t || t || t OFFSET 40000")"
check 'removed files do not count' '39999 39999 39999 39999' "$(on 2 "$small = '30MB'; $sort $sort $sort $sort")"
check 'the limit is imposed' 'ERROR:  permission denied to set parameter "temp_file_limit"' \
    "$(on 2 'SET ROLE ann; SET temp_file_limit = -1')"
end_rounds
