#!/bin/sh
# A client copies a sharded table in the order of ctid, and resumes after the last ctid that it has seen.
. "$(dirname "$0")/../support/common.sh"
start_cluster "$1"
run() { sql "$(node_url 1)" -c 'SET synchronize_seqscans = off' -c "$1" 2>&1; }

run "CREATE TABLE keyed (id text PRIMARY KEY, n int) WITH (tablets = 4); CREATE TABLE heap (n int);
    INSERT INTO keyed SELECT repeat('é', n % 3) || n, n FROM generate_series(1, 3000) n;
    INSERT INTO heap SELECT generate_series(1, 3000)"
for table in keyed heap; do
    run "COPY (SELECT ctid::text, n FROM $table) TO STDOUT" >"$DIR/all"
    check "$table has two numbers" 3000 "$(cut -f 1 "$DIR/all" | grep -cE '^\([0-9]+,[0-9]+\)$')"
    check "$table is in order" '' "$(cut -d ')' -f 1 "$DIR/all" | LC_ALL=C sort -cu 2>&1)"

    last=$(sed -n 1000p "$DIR/all" | cut -f 1)
    run "DELETE FROM $table WHERE ctid <= '$last' AND n % 2 = 0"
    check "$table resumes" "$(tail -n 2000 "$DIR/all" | cksum)" \
        "$(run "COPY (SELECT t.ctid::text, n FROM $table t WHERE ctid > '$last'::tid) TO STDOUT" | cksum)"
done

check 'a star may follow' '(0' "$(run 'COPY (SELECT ctid::text, * FROM heap LIMIT 1) TO STDOUT' | cut -c 1-2)"
check 'an ordinary column may have that name' '{}' \
    "$(run "COPY (WITH heap (ctid) AS (SELECT '{}'::json) SELECT ctid::text FROM heap) TO STDOUT")"
check 'the default keeps the short form' '(x' \
    "$(sql "$(node_url 1)" -c 'COPY (SELECT ctid::text FROM heap LIMIT 1) TO STDOUT' | cut -c 1-2)"
for text in '(0,100000)' '(0,100000256)' '(0,10000012)'; do
    check "$text is refused" 1 "$(run "SELECT '$text'::tid" | grep -c 'invalid input syntax')"
done
end_rounds
