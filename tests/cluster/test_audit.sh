#!/bin/sh
# What the audit log records (docs/audit.md), and that a client can neither hide nor forge an entry.
. "$(dirname "$0")/common.sh"
. "$(dirname "$0")/secure.sh"

node_up 1
said 1 '^ready'
ask 1 "CREATE ROLE clerk LOGIN; CREATE ROLE boss LOGIN SUPERUSER PASSWORD 'secret'; CREATE TABLE vault (n int)"
ask 1 "ALTER SYSTEM SET audit = 'all'"
as_clerk() { sql -w -h 127.0.0.1 -p "$PORT" -U cairn cairn -c 'SET SESSION AUTHORIZATION clerk' "$@" 2>&1; }
# entries PATTERN: the number of audit lines that match
entries() { grep -a '^{"audit":' "$DIR/n1.log" | grep -c -e "$1"; }

padding=$(printf '%2100s' '')
ask 1 "SELECT $padding /* $padding */ n AS padded FROM vault"
check 'a padded statement' 1 "$(entries '"statement":"SELECT n AS padded FROM vault"')"
ask 1 "$(printf 'SELECT -- a comment\r n AS after_cr FROM vault')"
check 'a comment that ends with CR' 1 "$(entries '"statement":"SELECT n AS after_cr FROM vault"')"
ask 1 "SELECT name'\\', n AS after_backslash FROM vault"
check 'a backslash in a plain string' 1 "$(entries 'after_backslash FROM vault')"
ask 1 "SELECT $(seq -f 'n AS c%g,' 400) n FROM vault"
check 'a statement that is too long' 1 "$(entries '"truncated":true')"
as_clerk -c "$padding SELECT n AS simple FROM vault" >/dev/null
printf 'SELECT %s n AS bound FROM vault;\n' "$padding" >"$DIR/script"
PGOPTIONS='-c role=clerk' "$BUILD/cairnctl" index advise --url "$(http_of 1)" <"$DIR/script" >/dev/null 2>&1
check 'padded refusals' '1 1' "$(entries '"refusal".*n AS simple FROM') $(entries '"refusal".*n AS bound FROM')"

as_clerk -c 'DO $$ BEGIN DELETE FROM vault; EXCEPTION WHEN insufficient_privilege THEN NULL; END $$'
check 'a caught refusal' 1 "$(entries '"refusal".*GRANT DELETE.*"statement":"DO ?"')"
before=$(entries '"refusal"')
has 'the check of a policy cannot be called' 'does not exist' "$(as_clerk -c "SELECT cairn_policy_check(false, 'forged')")"
as_clerk -c 'DO $$ BEGIN RAISE insufficient_privilege; EXCEPTION WHEN others THEN NULL; END $$'
check 'no forged refusal' "$before" "$(entries '"refusal"')"
as_clerk -c "DO \$\$ BEGIN RAISE insufficient_privilege USING MESSAGE = 'forged'; END \$\$" >/dev/null
check 'a raised 42501 is marked' '1 0' "$(entries '"raised":true') $(entries forged)"

end_rounds
