#!/bin/sh
# Replacing a function rebuilds only the indexes that it outdates, and warns where it may not.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
start_cluster "$1"
q() { sql "$(node_url "${2:-1}")" -c 'SET client_min_messages = warning' -c "$1" 2>&1; }
define() { echo "CREATE OR REPLACE FUNCTION $1(i int) RETURNS int LANGUAGE plpgsql IMMUTABLE AS 'BEGIN RETURN $2; END'"; }
locked="SELECT DISTINCT relation::regclass FROM pg_locks WHERE relation IN ('a.t'::regclass, 'b.t'::regclass)"
faults="SELECT json_array_length(cairn_check('a.t')->'findings') + json_array_length(cairn_check('b.t')->'findings')"

for tenant in a b; do
    q "CREATE SCHEMA $tenant; SET search_path = $tenant; $(define base i); $(define key 'base(i)');
        CREATE TABLE t (i int PRIMARY KEY) WITH (tablets = 3); CREATE UNIQUE INDEX ON t (key(i));
        INSERT INTO t SELECT generate_series(1, 100)"
done
check_silent 'equal results leave no lock' q "$(define a.base 'i + 0'); $locked"
check 'another tenant is left alone' t "$(q "SET search_path = a; $(define base -i); $locked" 2)"
check_silent 'a change under another search path' q "$(define b.base 'i * 2')" 3
check 'the indexes are current' 0 "$(q "BEGIN; $faults; COMMIT")"

check 'duplicates' 1 "$(q "$(define a.base 1)" 2 | grep -c 'WARNING.*could not create unique index')"
check_silent 'the failed build has kept the entries' q "$(define a.base -i); $locked"

q 'CREATE ROLE author; GRANT ALL ON SCHEMA a TO author; ALTER FUNCTION a.base OWNER TO author'
check "another role's table" 1 "$(q "SET ROLE author; $(define a.base i)" | grep -c 'WARNING.*another role')"
check_silent 'an unchanged definition' q "SET ROLE author; $(define a.base i)"

q "$(define odd i); CREATE TABLE one AS SELECT 1 i; CREATE INDEX ON one (odd(i)); CREATE SEQUENCE calls"
warns() { check "$1" WARNING "$(q "$2" | grep -o -E 'WARNING|ERROR')"; }
warns 'a slow function' "SET statement_timeout = '6s'; $(define odd 'length(pg_sleep(600)::text)')"
warns 'an internal error' "$(define odd i | sed 's/RETURN i/RAISE internal_error/')"
warns 'a function that writes' "$(define odd "nextval(''calls'')")"
check 'it has had no effect' 1 "$(q "SELECT nextval('calls')")"

q "$(define wide i); CREATE TABLE large AS SELECT generate_series(1, 200000) i"
for value in 1 2 3 4 5 6; do q "CREATE INDEX ON large (wide(i)) WHERE i = $value"; done
check 'too much data' 1 "$(q "$(define wide 'i + 0')" | grep -c -m 1 'WARNING.*too much data')"
end_rounds
