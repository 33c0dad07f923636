#!/bin/sh
# The rows of an UPDATE arrive in an order without duplicate keys, and only cycles are split. Each
# stream is replayed row by row. SEEDS is the number of random statements.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
NODES=1 start_cluster "$1"
sql "$(node_url 1)" <<'SQL' || exit 1
CREATE TABLE card (id int PRIMARY KEY, a int UNIQUE, b int, c int, amount numeric, EXCLUDE USING gist (int4range(c, c + 2) WITH &&));
CREATE UNIQUE INDEX ON card (abs(b)) WHERE b > 0;
INSERT INTO card SELECT g, g, g, 2 * g, 10.0 ^ g FROM generate_series(1, 40) g;
CREATE UNLOGGED TABLE replica (LIKE card INCLUDING ALL);
INSERT INTO replica TABLE card;
CREATE TABLE long (id int PRIMARY KEY, place int UNIQUE, note text);
INSERT INTO long SELECT g, g, repeat('x', 200) FROM generate_series(1, 20000) g;
CREATE FUNCTION replay(OUT splits int, OUT is_equal bool) LANGUAGE plpgsql AS $$
DECLARE data text; r card;
BEGIN
    splits := 0;
    FOR data IN SELECT s.data FROM pg_logical_slot_get_changes('feed', NULL, NULL) s WHERE s.data LIKE 'table%' LOOP
        DELETE FROM replica WHERE data !~ 'INSERT' AND id = substring(data FROM ':(\d+)')::int;
        splits := splits + (data ~ 'DELETE')::int;
        CONTINUE WHEN data ~ 'DELETE';
        r := regexp_replace(regexp_replace(data, '.* id\S*:', '('), ' \S*:(null)?', ',', 'g') || ')';
        INSERT INTO replica SELECT r.*;
    END LOOP;
    is_equal := ARRAY(SELECT t::text FROM card t ORDER BY id) = ARRAY(SELECT t::text FROM replica t ORDER BY id);
END $$;
SELECT FROM pg_create_logical_replication_slot('feed', 'test_decoding');
SQL
while read -r splits change; do
    check "$change" "$splits|t" "$(q "UPDATE card SET $change" && q 'SELECT * FROM replay()')"
done <<'END'
0 a = a + 1
0 a = a - 1
0 b = b + 1
0 c = c + 3
0 c = c - 3
0 id = id + 1, a = a + 2, c = c + 1
0 id = id - 1, a = a - 2
1 a = a % 40 + 1
20 a = 41 - a
1 c = 8 - c WHERE id < 3
END
for seed in $(seq "${SEEDS:-5}"); do
    shuffled() { echo "rank() OVER (ORDER BY md5('$seed$1' || id))"; }
    check "seed $seed" t "$(q "UPDATE card SET a = nullif(x % 41, $seed), b = y - $seed % 3 * 15, c = z * (2 + $seed % 4)
        FROM (SELECT id, $(shuffled a) x, $(shuffled b) y, $(shuffled c) z FROM card) s WHERE s.id = card.id" &&
        q 'SELECT is_equal FROM replay()')"
done
q "SET statement_mem_limit = '16MB'; UPDATE long SET place = place + 1"
check 'a chain that spills' 20000 "$(q "SELECT count(*) FROM pg_logical_slot_get_changes('feed', NULL, NULL) WITH ORDINALITY
    WHERE starts_with(data, 'table public.long: UPDATE: id[integer]:' || 20002 - ordinality || ' ')")"
end_rounds
