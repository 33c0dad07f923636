#!/bin/sh
# A store in which an earlier release left arrays with the wrong element type (stores/relabeled.sql): cairnctl check finds them, and the
# commands that it prints convert them.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/findings.sh"
. "$(dirname "$0")/../support/stores.sh"
unpack_store relabeled
NODES=1 start_cluster "$1"

check 'a view that groups a whole row by its columns' '{"id":1}' "$(q 'SELECT * FROM grouped')"
check 'findings' 'array names, array k, array copy, array tags, array codes, array plain' "$(findings)"
repair_all
check 'the values are kept' '{Red,NULL,"a,\"b"}|{"x "}|{Up}' "$(q 'SELECT tags, codes, plain FROM tagged WHERE id = 1')"
check 'they compare by their type' 't|t|f' "$(q "SELECT tags @> '{RED}', codes = '{x}', plain = '{UP}' FROM tagged WHERE id = 1")"
check 'the unique index' 1 "$(q "INSERT INTO tagged VALUES (4, ARRAY['RED', NULL, 'a,\"b'])" | grep -c 'duplicate key')"
check 'the primary key' '{Key}|t' "$(q "SELECT k, copy = '{key}' FROM keyed WHERE k = '{KEY}'")"
check 'the materialized view' t "$(q "SELECT names = '{old}' FROM kept")"
end_rounds
