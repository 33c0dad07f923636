#!/bin/sh
# Temporal keys hold in every snapshot while writers on all nodes change the same few periods.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/findings.sh"
use_ram_disk
start_cluster "$1"

check 'the schema' '' "$(q "CREATE EXTENSION btree_gist;
    CREATE TABLE price (id serial PRIMARY KEY, item int DEFAULT 1, r int4range, UNIQUE (item, r WITHOUT OVERLAPS)) WITH (tablets = 3);
    CREATE TABLE offer (id serial PRIMARY KEY, item int DEFAULT 1, r int4range,
        FOREIGN KEY (item, PERIOD r) REFERENCES price (item, PERIOD r) DEFERRABLE) WITH (tablets = 3);
    CREATE VIEW verdict AS SELECT 'consistent'
        WHERE NOT EXISTS (SELECT FROM offer WHERE (r <@ (SELECT range_agg(r) FROM price)) IS NOT TRUE)
          AND NOT EXISTS (SELECT FROM price a, price b WHERE a.id < b.id AND a.r && b.r)")"

rounds=${TRANSACTIONS:-80}
# workload SEED: prints random transactions, each followed by a check. A ? stands for a period.
workload() {
    awk -v seed="$1" -v rounds="$rounds" '
        function pick(n) { return 1 + int(rand() * n) }
        { statements[NR] = $0 }
        END {
            srand(seed)
            split("READ COMMITTED,READ COMMITTED,REPEATABLE READ,SERIALIZABLE", levels, ",")
            print "SET deadlock_timeout = 10;"
            while (rounds--) {
                print "BEGIN ISOLATION LEVEL " levels[pick(4)] ";"
                if (pick(2) == 1) print "SET CONSTRAINTS ALL DEFERRED;"
                for (count = pick(2); count--;) {
                    text = statements[pick(NR)]
                    do low = pick(5); while (sub(/\?/, "int4range(" low ", " (low + pick(2)) ")", text))
                    print text ";"
                }
                print "COMMIT; TABLE verdict;"
            }
        }' <<'SQL'
INSERT INTO price (r) VALUES (?), (?) ON CONFLICT DO NOTHING
MERGE INTO price USING (SELECT ? AS x) ON r @> x WHEN MATCHED THEN UPDATE SET r = x WHEN NOT MATCHED THEN INSERT (r) VALUES (x)
UPDATE price SET r = ? WHERE r && ?
UPDATE price SET id = DEFAULT WHERE r && ?
DELETE FROM price WHERE item = 1 AND r && ?
INSERT INTO offer (r) VALUES (?)
INSERT INTO offer (r) SELECT r FROM price WHERE r && ?
UPDATE offer SET id = DEFAULT, r = ? WHERE r && ?
DELETE FROM offer
SQL
}

writers=
for node in 1 2 3; do
    workload $node | psql -XqAt -v VERBOSITY=sqlstate "$(node_url $node)" >"$DIR/writer$node" 2>&1 &
    writers="$writers $!"
done
for writer in $writers; do wait "$writer"; done
check 'every snapshot is consistent' $((3 * rounds)) "$(cat "$DIR"/writer? | grep -c '^consistent')"
check 'writers fail only by conflicts' '' "$(grep -hvE '^consistent|23503|23P01|25P02|40001|40P01' "$DIR"/writer?)"
check 'the foreign key refuses some writes' 23503 "$(grep -ho 23503 "$DIR"/writer? | uniq)"
end_rounds
