#!/bin/sh
# Every kind of index and constraint works outside the groups of its rows.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
export FIXED_LEADERS=1
start_cluster "$1"
sql "$(node_url 1)" -c 'CREATE EXTENSION vector' -c "CREATE VIEW source AS
    SELECT id, id AS code, id % 20 + 1 AS parent, ARRAY[id % 10] AS tags, int4range(id * 10, id * 10 + 5) AS during,
        point(id, id % 13) AS place, ARRAY[id, 0]::vector(2) AS v FROM generate_series(1, 400) id" || exit 1
wait_healthy || exit 1

create() {
    sql "$(node_url 1)" -c 'CREATE TABLE t (LIKE source, PRIMARY KEY (id), UNIQUE (code),
            FOREIGN KEY (parent) REFERENCES t ON UPDATE CASCADE, EXCLUDE USING gist (during WITH &&));
        INSERT INTO t SELECT * FROM source WHERE id <= 300;
        CREATE INDEX ON t (parent); CREATE INDEX ON t USING gin (tags); CREATE INDEX ON t USING gist (place);
        CREATE INDEX ON t USING hnsw (v vector_l2_ops)' || exit 1
}
# moves RELATION KEY GROUP
moves() { sql "$(node_url 1)" -c "SELECT cairn_tablet_split('$1', '{$2}'), cairn_tablet_move('$1', '{$2}', $3)"; }
run() { psql -X -A -t "$(node_url "$1")" -f tests/cluster/write/range_indexes.sql -c 'DROP TABLE t' 2>&1; }

create
wanted=$(run 1)
check 'only the three violations fail' 3 "$(echo "$wanted" | grep -c ERROR)"
for node in 1 2 3; do
    create
    eventually moves t 100 3
    eventually moves t 200 4
    eventually moves t_code_key 100 4
    eventually moves t_parent_idx 10 3
    for index in t_during_excl t_tags_idx t_place_idx t_v_idx; do
        eventually moves $index '' $((3 + node % 2))
    done
    check "node $node" "$wanted" "$(run $node)"
done
end_rounds
