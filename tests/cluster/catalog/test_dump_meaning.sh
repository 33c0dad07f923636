#!/bin/sh
# Checks that a dump either means in PostgreSQL what its source means in Cairn, or fails.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/postgres_source.sh"
use_ram_disk
NODES=1 start_cluster "$1"
start_postgres 'fsync = off'
URL=$(node_url 1)

# ---- implied operators ----
# Each condition is true for citext and false for text.
cat >"$DIR/conditions" <<'SQL'
a IN (SELECT b FROM pair)
NOT (a NOT IN (SELECT b FROM pair))
a = ALL (SELECT b FROM pair)
b >= ANY (SELECT a FROM pair)
'ADA' IN (SELECT a FROM pair)
mail IN (SELECT b FROM pair)
a IN (b, 'x', 'y')
a BETWEEN b AND b
a IS NOT DISTINCT FROM b
NOT (mail IS DISTINCT FROM 'ADA')
(a, 1) IS NOT DISTINCT FROM (b, 1)
a IS NOT DISTINCT FROM b AND a IS DISTINCT FROM nothing AND nothing IS NOT DISTINCT FROM nothing
NULLIF(a, b) IS NULL
NULLIF(NULLIF(a, 'x'), b) IS NULL
(SELECT nullif IS NULL FROM (SELECT NULLIF(a, 'ADA')) s)
CASE a WHEN 'x' THEN false WHEN b THEN true ELSE false END
CASE mail WHEN 'ADA' THEN true ELSE false END
CASE a WHEN b THEN true WHEN b::text THEN false ELSE false END
SQL
sql "$URL" -c "CREATE EXTENSION citext; CREATE DOMAIN address AS citext;
    CREATE TABLE pair (a citext, b citext, mail address, nothing citext, CHECK (a IS NOT DISTINCT FROM b));
    INSERT INTO pair VALUES ('ada', 'ADA', 'Ada', NULL)" || exit 1
awk '{ print "CREATE VIEW v" NR " AS SELECT " $0 " AS holds FROM pair;" }' "$DIR/conditions" | sql "$URL" || exit 1
pg_dump --no-owner -f "$DIR/dump" "$URL" || exit 1
sql "$URL" -c 'CREATE DATABASE restored'
for target in "$SOURCE" "$(database_url restored)"; do
    check_silent 'the dump loads' sql "$target" -o /dev/null -f "$DIR/dump"
    n=0
    while read -r condition; do
        n=$((n + 1))
        check "$condition" t "$(sql "$target" -c "TABLE v$n" 2>&1)"
    done <"$DIR/conditions"
done
check 'a reader that sees the operator gets the short form' 1 "$(q "SELECT pg_get_viewdef('v13')" | grep -c 'NULLIF(')"

# ---- refusals ----
# refuses PROGRAM WHAT CREATE DROP
refuses() {
    sql "$URL" -c "$3" || exit 1
    $1 -d "$URL" >/dev/null 2>"$DIR/said"
    check "$3" '1 1' "$? $(grep -c "would lose $2" "$DIR/said")"
    sql "$URL" -c 'SET client_min_messages = warning' -c "$4" || exit 1
}
for query in 'SELECT a FROM pair JOIN pair other USING (a)' 'SELECT a FROM pair NATURAL JOIN pair other' \
    'SELECT (a, 1) IN (SELECT b, 1 FROM pair) FROM pair' 'SELECT (a, 1) < (b, 2) FROM pair' \
    "SELECT NULLIF(random()::text::citext, 'a')" 'SELECT (a, 1) <> (SELECT b, 1 FROM pair) FROM pair' \
    "SELECT NULLIF(unnest(ARRAY[a]), '') FROM pair" "SELECT unnest(ARRAY[a]) IS DISTINCT FROM 'x' FROM pair"; do
    refuses pg_dump "an extension's operator" "CREATE VIEW lost AS $query" 'DROP VIEW lost'
done
# The explicit forms of these two are too large.
nested=a
for n in $(seq 20); do nested="NULLIF($nested, '$n')"; done
wide="CASE coalesce($(seq 2000 | sed 's/.*/a/' | paste -sd,)) $(seq 2000 | sed "s/.*/WHEN '&' THEN 1/" | paste -sd' ') END"
for value in "$nested" "$wide"; do
    refuses pg_dump "an extension's operator" "CREATE VIEW lost AS SELECT $value FROM pair" 'DROP VIEW lost'
done
for condition in "a IN ('x', 'y')" 'a IS DISTINCT FROM b' 'a IN (SELECT b FROM pair)' "(a, b) = ('x', 'y')"; do
    refuses pg_dump "an extension's operator" \
        "CREATE PROCEDURE lost() BEGIN ATOMIC DELETE FROM pair WHERE $condition; END" 'DROP PROCEDURE lost'
done
for action in "INSERT INTO pair (a) SELECT NULLIF(NEW.a, 'x')" 'SELECT OLD.a IS DISTINCT FROM NEW.a'; do
    refuses pg_dump "an extension's operator" "CREATE RULE lost AS ON UPDATE TO pair DO $action" 'DROP RULE lost ON pair'
done
sql "$URL" -c "CREATE RULE kept AS ON UPDATE TO pair DO DELETE FROM pair WHERE a = OLD.b AND length(a) IN (1, 2);
    CREATE PROCEDURE kept() BEGIN ATOMIC DELETE FROM pair WHERE a = ANY (ARRAY[b]) AND length(a) BETWEEN 1 AND 2; END" || exit 1
check 'written operators in a rule and a body' 2 "$(pg_dump "$URL" | grep -c 'DELETE.*OPERATOR(public.=)')"
refuses pg_dump 'the rules' "CREATE COLLATION lost (provider = icu, locale = 'und', rules = '&z < a')" 'DROP COLLATION lost'
refuses pg_dumpall 'the provider' \
    "CREATE DATABASE lost TEMPLATE template0 LOCALE_PROVIDER builtin BUILTIN_LOCALE 'PG_UNICODE_FAST'" 'DROP DATABASE lost'
refuses pg_dump 'the generated' 'CREATE PUBLICATION lost WITH (publish_generated_columns = stored)' 'DROP PUBLICATION lost'
refuses pg_dumpall 'the ICU rules' \
    "CREATE DATABASE lost TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'und' ICU_RULES '&z < a'" 'DROP DATABASE lost'
sql "$URL" -c 'CREATE ROLE helpdesk CREATEROLE; CREATE ROLE cautious NOINHERIT'
for grant in 'helpdesk WITH INHERIT FALSE' 'helpdesk WITH SET FALSE' 'cautious WITH INHERIT TRUE'; do
    refuses 'pg_dumpall -r' 'the options' "CREATE ROLE payroll; GRANT payroll TO $grant" 'DROP ROLE payroll'
done
refuses 'pg_dumpall -r' 'the options' 'SET ROLE helpdesk; CREATE ROLE payroll' 'SET ROLE helpdesk; GRANT payroll TO helpdesk'
check_silent 'grants that add up to a full membership' pg_dumpall -f "$DIR/all" -d "$URL"

# ---- memberships as release 0.15 dumped them ----
setting='"cairn_dump.grant_65a1880af875dc0d"'
sql "$URL" -c 'CREATE ROLE secret; CREATE ROLE boss CREATEROLE; CREATE ROLE m1; CREATE ROLE m2 NOINHERIT; CREATE ROLE m3' || exit 1
for round in first repeated; do
    sql "$URL" <<SQL || exit 1
SET client_min_messages = warning;
ALTER ROLE boss SET $setting TO 'INHERIT FALSE, SET FALSE';
ALTER ROLE m1 SET $setting TO 'INHERIT FALSE, SET TRUE';
ALTER ROLE m2 SET $setting TO 'INHERIT TRUE, SET FALSE';
GRANT secret TO boss WITH ADMIN OPTION GRANTED BY cairn;
GRANT secret TO m1, m2, m3 GRANTED BY cairn;
SQL
    check "the options after the $round restore" 'boss tff, m1 fft, m2 ftf, m3 ftt' "$(sql "$URL" -c 'SET postgresql_version = 18' -c "
        SELECT string_agg(concat(member::regrole, ' ', admin_option, inherit_option, set_option), ', ' ORDER BY member)
        FROM pg_auth_members WHERE roleid = 'secret'::regrole")"
    check 'the settings are removed' 0 "$(q 'SELECT count(*) FROM pg_db_role_setting')"
done
check 'a role cannot choose its own options' 1 \
    "$(sql "$URL" -c 'SET ROLE m3' -c "ALTER ROLE m3 SET $setting TO 'INHERIT FALSE, SET TRUE'" 2>&1 | grep -c 'permission denied')"
end_rounds
