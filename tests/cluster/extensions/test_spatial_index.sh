#!/bin/sh
# Spatial searches, joins and nearest neighbors give the same rows with and without an index, on
# generated shapes. SEED (-1 to 1), ROWS and PROBES make other and longer runs.
OPTIMIZATIONS=${OPTIMIZATIONS:-normal},index_scan=eager,inverted_page_rows=8
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
NODES=1 CORES=2 start_cluster "$1"
A=$(node_url 1)
sql "$A" -v ON_ERROR_STOP=1 -v seed="${SEED:-0.5}" -v rows="${ROWS:-600}" -v probes="${PROBES:-60}" \
    -f tests/cluster/extensions/spatial_index.sql
check 'the shapes are generated' 0 $?

# agree DESCRIPTION NODE QUERIES compares the queries that the last argument selects.
agree() {
    check "$1" 'agree' "$(sql "$A" -c "SELECT coalesce(string_agg(compare(query, '$2'), E'\n'), 'agree')
        FROM ($3) q(query)" 2>&1)"
}
agree 'searches' 'Key Set Scan' "SELECT format('SELECT p.id, t.id FROM probe p,
    LATERAL (SELECT id FROM @@ t WHERE %s OFFSET 0) t', test)
    FROM (SELECT test FROM condition UNION ALL VALUES ('t.b && p.b'), ('t.b <@ p.b'),
        ('t.kind = 2 AND t.g && p.g'), ('(t.g && p.g OR t.h && p.h)')) c"
agree 'joins' 'Box Cond' "SELECT format('SELECT p.id, t.id FROM probe p
    JOIN (SELECT * FROM @@ OFFSET 0) t ON /*(*/%s/*)*/', test) FROM condition"
agree 'outer joins and anti-joins' 'Box Cond' "VALUES
    ('SELECT p.id, t.id FROM (SELECT * FROM @@ OFFSET 0) t LEFT JOIN probe p ON /*(*/ST_DWithin(t.g, p.g, p.d)/*)*/'),
    ('SELECT id FROM (SELECT * FROM @@ OFFSET 0) t WHERE NOT EXISTS (SELECT FROM probe p WHERE /*(*/t.h && p.h/*)*/)')"
agree 'nearest neighbors' 'Nearest Scan' "SELECT format('SELECT p.id, t.* FROM probe p,
        LATERAL (SELECT %s FROM @@ t %s) t', distance, rest)
    FROM unnest('{t.g <-> p.g, p.h <-> t.h, t.g <#> p.g}'::text[]) distance,
        unnest(ARRAY['ORDER BY 1 LIMIT 1', 'WHERE id % 3 = 0 ORDER BY 1 OFFSET 4 LIMIT 9',
            'WHERE id % 50 = 0 ORDER BY 1 LIMIT 30', 'WHERE ' || distance || ' < 0.01 ORDER BY 1 LIMIT 20']) rest"

sql "$A" -c 'CREATE INDEX ON indexed USING gist ((g::geography)) WHERE id > 0'
agree 'an expression index' 'Key Set Scan' "VALUES
    ('SELECT id FROM @@ WHERE id > 0 AND ST_DWithin(g::geography, ''POINT(-180 0)'', 5000)')"
check 'NaN under an exclusion constraint' 2 "$(sql "$A" -c "
    CREATE TABLE apart (g geometry, b box, EXCLUDE USING gist (g WITH &&), EXCLUDE USING gist (b WITH &&));
    INSERT INTO apart VALUES ('POINT(1 1)', '(1,1),(2,2)'), (ST_Point('NaN', 1), '(NaN,5),(6,6)');
    SELECT count(*) FROM apart" 2>&1)"
ends 0 'findings: 0, skipped: 0' check
end_rounds
