#!/bin/sh
# Restored tables and schemas refer to each other first and by name otherwise, and bring their types.
# shellcheck source=tests/cluster/support/common.sh
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/dump.sh"
use_ram_disk
NODES=1 start_cluster "$1"
url() { node_url 1 | sed 's|/cairn$|/shop|'; }
q() { sql -v VERBOSITY=sqlstate "$(url)" -c 'SET client_min_messages = warning' -c "$1" 2>&1; }
change() { check "$1" '' "$(q "$1")"; }
restores() { text=$1 && shift && ends 0 "$text" restore "$DIR/backup" --database shop "$@"; }
fails() { code=$1 text=$2 && shift 2 && ends "$code" "$text" restore "$DIR/backup" --database shop "$@"; }
said() { check "the output has: $1" 1 "$(grep -cF "$1" "$DIR/said" || cat "$DIR/said")"; }
dump() { pg_dump -n "$1" "$(url)" 2>&1 | canonical_dump; }
parent_of() { q "SELECT confrelid::regclass, convalidated FROM pg_constraint WHERE conrelid = '$1'::regclass AND contype = 'f'"; }

sql "$(node_url 1)" -f tests/cluster/backup/backups/shop.sql -f tests/cluster/backup/backups/sets.sql >/dev/null || exit 1
ends 0 'whole as of' backup create "$DIR/backup" --pace 100
fails 2 'comma-separated' --tables a,,b
fails 2 'cannot be combined' --tables a --schema b
fails 5 'has no table "public.none"' --tables item,none
fails 5 'has no schema "none"' --schema none
fails 5 'already exists' --schema public
fails 5 'unacceptable schema name' --schema k --as pg_k
fails 5 'does not exist' --table item --as none.item

# Whole schemas.
dump public >"$DIR/before"
restores 'restored schema twin' --schema public --as twin
change 'DROP SCHEMA public CASCADE'
check 'a copy stands alone' '9|twin.item|1' "$(q "SELECT (SELECT count(*) FROM twin.open_orders), (p).r, 'paid'::twin.state::int FROM twin.named WHERE r = 'twin.customer'::regclass")"
restores '"notes":[]' --schema public --json
check 'a dropped schema' '' "$(dump public | diff "$DIR/before" -)"
dump x >"$DIR/before"
change 'DROP SCHEMA x CASCADE'
restores '"notes":[]' --schema x --json
check 'a schema with extensions' '' "$(dump x | diff "$DIR/before" -)"

# References.
restores 'into schema copies' --tables k.orders,k.users --as copies --complete
check 'copies refer to each other' 'copies.users|t' "$(parent_of copies.orders)"
change 'ALTER TABLE k.users RENAME TO users_bad; ALTER TABLE k.orders RENAME TO orders_bad'
restores 'renamed: view k.names still uses table k.users_bad' --table k.users --complete
restores '; complete' --tables k.orders --as k
check 'the parent first' 'k.users|t' "$(parent_of k.orders)"
check 'its policy' f "$(q "SELECT qual ~ 'bad' FROM pg_policies WHERE (schemaname, tablename) = ('k', 'orders')")"
restores ': 4 rows' --table k.listed --as listed2
check 'values go by name' 'k.users k.users_pkey1 k.names pg_class' "$(q 'SELECT r FROM k.listed2 ORDER BY n' | xargs)"
change 'DROP TABLE k.users, k.orders'
restores 'references table k.users_bad' --table k.orders --complete
restores 'moved: foreign key "orders_buyer_fkey"' --table k.users --complete
check 'the child first' 'k.users|t 2' "$(parent_of k.orders) $(q 'DELETE FROM k.users_bad; SELECT count(*) FROM k.orders')"
change 'DROP TABLE k.users, k.orders; CREATE TABLE k.users (name text, id int PRIMARY KEY); INSERT INTO k.users (id) VALUES (1), (2)'
restores 'restored' --table k.orders --complete
check 'columns go by name' 'k.users|t' "$(parent_of k.orders)"
change 'ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO clerk; ALTER DEFAULT PRIVILEGES FOR ROLE keeper GRANT ALL ON TABLES TO PUBLIC'
restores '5 tables' --tables event,k.users --as bare
check 'bare copies are private' 0 "$(q "SELECT count(relacl) FROM pg_class WHERE relnamespace = 'bare'::regnamespace")"

# Names that another role has taken, and code that relies on names.
restores 'kept: the name of schema "g" in function "by_path"' --schema g --as g2
said 'kept: the name of schema "g" in function "by_name"'
change "DROP TABLE g.secret, g.allowed; DROP TYPE g.level; DROP SEQUENCE g.counter; CREATE SEQUENCE g.counter;
    CREATE TABLE g.allowed (who name); ALTER TABLE g.allowed OWNER TO clerk; CREATE TYPE g.level AS ENUM ('top'); ALTER TYPE g.level OWNER TO clerk"
fails 5 '  - policy "listed" of "secret"' --table g.secret
restores 'left out: policy "listed"' --table g.secret --accept-loss
said 'created: type "level" as "g.level1"'
said 'kept: the value of sequence g.counter'
change 'DROP SCHEMA g, g2 CASCADE'
restores '"notes":[]' --schema g --json

# Types that have changed.
change "DROP TABLE t.stock, t.fine, t.nested, t.job, t.split, t.indexed;
    ALTER DOMAIN t.quantity ADD CHECK (VALUE > 0); ALTER DOMAIN t.quantity SET NOT NULL;
    ALTER TYPE t.spot RENAME ATTRIBUTE x TO latitude; ALTER TYPE t.state RENAME VALUE 'new' TO 'fresh'"
restores '"notes":[]' --table t.fine --complete --json
fails 5 '  - the domain of column "n"' --table t.stock
check 'a late refusal shows no table' t "$(q "SELECT to_regclass('t.stock') IS NULL")"
restores 'left out: the domain of column "n"' --table t.stock --accept-loss
said 'resuming job'
check 'all partitions lose the violated domains' 'integer,integer,integer[],t.quantity' "$(q "SELECT DISTINCT string_agg(atttypid::regtype::text, ',' ORDER BY attnum)
    FROM pg_attribute WHERE attrelid::regclass::text ~ 't.stock' AND attnum > 0 GROUP BY attrelid")"
fails 5 'outside its domain' --table t.nested --accept-loss
job() { q "BEGIN; INSERT INTO t.job (id) VALUES (0); SELECT s, history, to_json(at), late FROM t.job WHERE id = 0 OR (s, id) = ('paid', 7) ORDER BY id; ROLLBACK" | tr '\n' ' '; }
restores '"notes":[]' --table t.job --complete --json
check 'renamed labels and fields' "held|{paid}|{\"latitude\":\"it's\",\"s\":\"held\"}|paid paid|{fresh,held}|{\"latitude\":\"a\",\"s\":\"paid\"}|paid " "$(job)"
restores 'as "t.state1"' --table t.split --complete
restores 'created: type "spot" as "t.spot1"' --table t.indexed
check 'an index on a renamed field' 1 "$(q "SELECT count(*) FROM t.indexed WHERE (at).x = 'a'")"

# Types that were created again, or are missing.
rows="held|{paid}|{\"x\":\"it's\",\"s\":\"held\"}|paid paid|{new,held}|{\"x\":\"a\",\"s\":\"paid\"}|paid "
change "DROP SCHEMA t CASCADE; CREATE SCHEMA t; CREATE TYPE t.state AS ENUM ('draft', 'new', 'held', 'paid'); CREATE TYPE t.spot AS (x text, s t.state)"
restores 'created: missing function "t.rank"' --table t.job --complete
check 'labels at other positions' "$rows" "$(job)"
restores '"notes":[]' --table t.split --complete --json
check 'partitions by label' t.split_0 "$(q "SELECT tableoid::regclass FROM t.split WHERE s = 'new'")"
change 'ALTER TABLE t.job ALTER at DROP DEFAULT; ALTER TYPE t.spot ADD ATTRIBUTE z int'
restores ': 1 rows' --table t.indexed
check 'an added field' '(a,new,)' "$(q 'TABLE t.indexed')"
ends 0 'findings: 0, skipped: 0' check --database shop
change 'DROP SCHEMA t CASCADE'
restores 'created: missing schema "t"' --table t.job --complete
said 'created: missing type "t.state"'
check 'missing types' "$rows" "$(job)"
change "DROP TABLE t.job; DROP FUNCTION t.rank; CREATE FUNCTION t.rank(t.state) RETURNS int IMMUTABLE RETURN 0; ALTER FUNCTION t.rank OWNER TO clerk"
restores 'created: function "rank" as "t.rank1"' --schema t
said 'kept: existing type "state"'

# Another database, with another locale.
sql "$(node_url 1)" -c 'DROP DATABASE shop' -c "CREATE DATABASE shop LOCALE 'en_US.UTF-8'"
restores 'restored schema t' --schema t
check 'a range of text' t "$(q "SELECT r @> 'B'::text FROM t.words")"
ends 0 'findings: 0, skipped: 0' check --database shop
end_rounds
