#!/bin/sh
# ICU takes texts of more than 4 MB, and an XPath expression runs until it ends or is canceled.
. "$(dirname "$0")/../support/common.sh"
NODES=1 start_cluster "$1"
url=$(node_url 1)

sql "$url" -c "CREATE COLLATION loose (provider = icu, locale = 'und-u-ks-level1', deterministic = false)" \
    -c "CREATE TABLE t AS SELECT repeat('é😀', 710000) AS body"
check 'the end of a long text decides' 't|t' "$(sql "$url" -c "SELECT body || 'a' < (body || 'B') COLLATE \"en-x-icu\",
    body || 'a' = (body || 'A') COLLATE loose FROM t")"
check 'case conversion' 't|t' "$(sql "$url" -c "SELECT upper(body COLLATE \"en-x-icu\") = repeat('É😀', 710000),
    upper(repeat('ß ', 1500000) COLLATE \"en-x-icu\") = repeat('SS ', 1500000) FROM t")"
check 'searches' '2|t' "$(sql "$url" -c "SELECT strpos('x' || body COLLATE loose, 'E'), body COLLATE loose LIKE 'E%' FROM t")"

sql "$url" -c "CREATE TABLE x AS SELECT ('<a>' || repeat('<b/>', 7500) || '</a>')::xml AS doc"
check 'a timeout ends an XPath expression' 'ERROR:  canceling statement due to statement timeout' \
    "$(sql "$url" -c "SET statement_timeout = '2s'" -c "SELECT xpath('/a/b[../b[../b[../c]]]', doc) FROM x" 2>&1)"
check 'over 50 million steps' '{7500}' "$(sql "$url" -c "SELECT xpath('count(/a/b[not(../c)])', doc) FROM x")"
end_rounds
