#!/bin/sh
# A store that an earlier version wrote (stores/miscopied.sql): cairnctl check finds what that version stored wrongly and nothing else,
# and the commands that it prints repair it.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/findings.sh"
. "$(dirname "$0")/../support/stores.sh"
unpack_store miscopied
start_with_icu "$1" 1r

check 'keys without a hash are still used' 'cy' "$(q "SELECT name FROM sound WHERE name = 'cy'")"
check 'a row is unreachable' 0 "$(q "SELECT count(*) FROM person WHERE name = 'bob'")"
check 'findings' "unique person_pkey, index person_pkey, range_type span, cast $(DB=twin q 'SELECT max(oid) FROM pg_cast WHERE oid < 100000')" \
    "$(findings)"
check 'only a superuser repairs types' 'ERROR:  must be superuser to repair types' \
    "$(DB=twin q 'CREATE ROLE clerk; GRANT EXECUTE ON FUNCTION cairn_repair_types TO clerk; SET ROLE clerk; SELECT cairn_repair_types()')"
ends 0 'whole as of' backup create "$DIR/backup" --pace 100
ends 0 'rows with duplicate primary keys' restore "$DIR/backup" --table person --as restored
check 'a restore keeps the duplicate' '3 2' "$(q 'SELECT count(*) FROM restored') $(q "SELECT age FROM restored WHERE name = 'bob'")"
check 'and it is found' 'unique restored_pkey, index restored_pkey' "$(findings restored)"
findings >/dev/null
repair_all
check 'the primary key' '1|2' "$(q "SELECT (SELECT count(*) FROM person WHERE name = 'ann'), age FROM person WHERE name = 'bob'")"
check 'it refuses duplicates' 1 "$(q "INSERT INTO person VALUES ('bob')" | grep -c 'duplicate key')"
stop_cluster
start_with_icu "$1" 1r
export DB=twin
check 'the range type' 'double precision|gap' "$(q "SELECT pg_typeof(lower(s)), rngsubdiff FROM slots, pg_range WHERE rngtypid = 'span'::regtype LIMIT 1")"
check 'values from before and after the copy' '[1.5,2.5)|1|t [10,20)|10|t' \
    "$(q "SELECT s, width(s), many[1] <@ span(1, 40) FROM slot WHERE s IN ('[1.5,2.5)', '[10,20)') ORDER BY s" | paste -sd ' ' -)"
check 'a value within a row' t "$(q "SELECT w = ROW('[0.5,1]')::wrapped FROM nested")"
check 'the cast' 7 "$(q "SELECT 'sad'::mood::int")"
end_rounds
