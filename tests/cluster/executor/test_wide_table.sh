#!/bin/sh
# Tests a table with 1,200 columns. Code that is quadratic in the number of columns would block a
# core for seconds, which aborts the node in this test.
STALL_MS=${STALL_MS:-300}
. "$(dirname "$0")/../support/common.sh"
NODES=1 start_cluster "$1"
sql "$URLS" >"$DIR/out" 2>&1 <<END
CREATE TABLE w ($(seq 1200 | sed 's/.*/c& int DEFAULT &/' | paste -sd, -));
INSERT INTO w (c1) SELECT generate_series(1, 1000);
UPDATE w SET c7 = c7 + c1;
ALTER TABLE w ALTER c3 TYPE bigint;
ALTER TABLE w ADD PRIMARY KEY (c1), DROP c9, ADD z int DEFAULT 3;
ANALYZE w;
SELECT sum(z), sum(c1200), sum(c10), sum(c7), sum(c3), sum(c1) FROM w;
END
check 'its rows' '3000|1200000|10000|507500|3000|500500' "$(cat "$DIR/out")"
end_rounds
