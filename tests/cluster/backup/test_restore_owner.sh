#!/bin/sh
# The index expressions of a table that is restored alone never run as the superuser who restores it.
. "$(dirname "$0")/../support/common.sh"
NODES=1 start_cluster "$1"
owner_and_indexes() { q "SELECT relowner::regrole, (SELECT count(*) FROM pg_index WHERE indrelid = c.oid) FROM pg_class c WHERE relname = '$1'"; }
q "CREATE ROLE tenant; CREATE ROLE heir; CREATE SCHEMA tenant AUTHORIZATION tenant; SET ROLE tenant;
   CREATE FUNCTION who(int) RETURNS int LANGUAGE plpgsql IMMUTABLE AS
       \$\$BEGIN IF current_user = 'cairn' THEN RAISE 'runs as a superuser'; END IF; RETURN \$1; END\$\$;
   CREATE TABLE w (i int PRIMARY KEY, EXCLUDE (who(i) WITH =)); INSERT INTO w VALUES (1);
   CREATE INDEX ON w (who(i)); CREATE INDEX ON w (i) WHERE who(i) > 0; CREATE INDEX ON w (abs(i))"
ends 0 'whole as of' backup create "$DIR/backup" --pace 100
ends 0 ': 1 rows' restore "$DIR/backup" --table tenant.w --as tenant.before
check 'it has its owner' 'tenant|5' "$(owner_and_indexes before)"
check_silent 'a later REINDEX' q 'REINDEX TABLE tenant.before'

q 'REASSIGN OWNED BY tenant TO heir; DROP ROLE tenant'
ends 0 'index "w_who_idx" was not restored' restore "$DIR/backup" --table tenant.w --as tenant.orphan
check 'without the role, only the indexes that are safe' 'cairn|2' "$(owner_and_indexes orphan)"
check_silent 'it can be written' q 'INSERT INTO tenant.orphan VALUES (2); REINDEX TABLE tenant.orphan'
end_rounds
