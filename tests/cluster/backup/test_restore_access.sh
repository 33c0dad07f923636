#!/bin/sh
# A restore into another schema, database or cluster gives no role more access than it had.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/standby.sh"
use_ram_disk
NODES=1 start_cluster "$1"
BAK=$DIR/backup
set_rules() { on 1 "ALTER SYSTEM SET login_rules = '$(printf '%s\n' "$@")'"; }
may_salt() { on 1 "SELECT has_function_privilege('$1', 'tools.gen_salt(text)', 'EXECUTE')" app; }

on 1 'CREATE ROLE staff; CREATE ROLE ann IN ROLE staff; CREATE ROLE bob; CREATE ROLE reader IN ROLE pg_read_all_data'
on 1 'CREATE DATABASE app'
on 1 "CREATE SCHEMA hidden; GRANT USAGE ON SCHEMA hidden TO staff;
    CREATE TABLE hidden.pay (id int PRIMARY KEY); GRANT SELECT ON hidden.pay TO PUBLIC;
    CREATE TABLE hidden.plan (id int PRIMARY KEY); GRANT SELECT (id) ON hidden.plan TO ann, reader;
    CREATE SCHEMA calls; CREATE FUNCTION calls.one() RETURNS int SECURITY DEFINER RETURN 1;
    CREATE SCHEMA tools; CREATE EXTENSION pgcrypto SCHEMA tools;
    REVOKE ALL ON FUNCTION tools.gen_salt(text) FROM PUBLIC; GRANT EXECUTE ON FUNCTION tools.gen_salt(text) TO ann;
    CREATE SCHEMA wide; GRANT USAGE ON SCHEMA wide TO bob, reader;
    CREATE SCHEMA narrow; GRANT USAGE ON SCHEMA narrow TO ann, reader" app
set_rules 'host app bob all reject' 'host all all all trust'
at 1 0 'whole as of' backup create "$BAK" --pace 100

# ---- schemas ----
on 1 'CREATE ROLE carl IN ROLE staff; GRANT USAGE ON SCHEMA narrow TO carl' app
at 1 5 'role "bob" has USAGE only on "wide"' restore "$BAK" --database app --schema hidden --as wide
at 1 5 'role "public" has USAGE only on "public"' restore "$BAK" --database app --table hidden.pay --as public.pay --complete
at 1 5 'the protection by schema "calls"' restore "$BAK" --database app --schema calls --as narrow
at 1 0 'restored' restore "$BAK" --database app --table hidden.pay --as public.pay
at 1 0 'restored' restore "$BAK" --database app --table hidden.plan --as wide.plan --complete
at 1 0 'restored' restore "$BAK" --database app --schema hidden --as narrow
at 1 0 'restored' restore "$BAK" --database app --schema hidden --as fresh

on 1 'DROP SCHEMA tools CASCADE' app >/dev/null
at 1 5 'the protection by schema "tools"' restore "$BAK" --database app --schema tools --as wide
at 1 0 'restored' restore "$BAK" --database app --schema tools
check "the privileges on an extension's function" 't f' "$(may_salt ann) $(may_salt bob)"

# ---- login rules ----
at 1 5 'the login rules for database "app"' restore "$BAK" --database app --as copy
set_rules 'host app bob all reject' 'host copy ann all reject' 'host all all all trust'
at 1 5 'may admit role "bob" to "copy"' restore "$BAK" --database app --as copy
set_rules 'host app all all scram-sha-256' 'host sameuser,cairn all all trust'
at 1 5 'may admit role "ann" to "ann"' restore "$BAK" --database app --as ann
set_rules 'host app dora all reject' 'host all all all trust'
at 1 5 'may admit role "dora"' restore "$BAK" --database app --as copy --dry-run
set_rules 'host app +guests all reject' 'host all all all trust'
at 1 5 'may admit role "guests"' restore "$BAK" --database app --as copy --dry-run
set_rules 'host app +guests all reject' 'host all +staff all trust' 'host cairn all all trust'
at 1 5 'a member of "guests" and "staff"' restore "$BAK" --database app --as copy --dry-run
set_rules 'host all guests all reject' 'host app +guests all reject' 'host all all all trust'
at 1 5 'a member of "guests"' restore "$BAK" --database app --as copy --dry-run
set_rules 'host sameuser all all trust'
at 1 5 'may admit role "copy"' restore "$BAK" --database app --as copy --dry-run
set_rules 'host app,copy bob all reject' 'host all all all trust'
at 1 0 'restored database copy' restore "$BAK" --database app --as copy
set_rules 'host app,cairn all all trust'
at 1 0 'restored database closed' restore "$BAK" --database app --as closed

start_site 4
at 4 5 'the login rules for database "app"' restore "$BAK" --database app --as app
at 4 5 'the login rules for database "cairn"' restore "$BAK" --database cairn --as other
at 4 5 'the setting login_rules, because this node runs with --insecure' restore "$BAK"

on 4 'CREATE DATABASE app'
on 4 'CREATE SCHEMA hidden; GRANT USAGE ON SCHEMA hidden TO PUBLIC' app
at 4 5 'the protection by schema "hidden"' restore "$BAK" --database app --table hidden.pay
end_rounds
