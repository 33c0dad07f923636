#!/bin/sh
# Checks what the audit log records (docs/security/audit.md), and that a client can neither hide nor
# forge an entry.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/secure.sh"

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
cat >"$DIR/extended.wire" <<END
Q set role clerk
----
C:SET
Z:I

P - | SELECT $padding n AS bound FROM vault
B - -
E - 0
S
----
1
2
E:42501 permission denied for table vault
Z:I
END
"$BUILD/tests/sql/wire" --url "postgresql://cairn@127.0.0.1:$PORT/cairn" "$DIR/extended.wire" >"$DIR/played" || cat "$DIR/played"
check 'padded refusals' '1 1' "$(entries '"refusal".*n AS simple FROM') $(entries '"refusal".*n AS bound FROM')"

as_clerk -c 'DO $$ BEGIN DELETE FROM vault; EXCEPTION WHEN insufficient_privilege THEN NULL; END $$'
check 'a caught refusal' 1 "$(entries '"refusal".*GRANT DELETE.*"statement":"DO ?"')"
before=$(entries '"refusal"')
has 'the check of a policy cannot be called' 'does not exist' "$(as_clerk -c "SELECT cairn_policy_check(false, 'forged')")"
as_clerk -c 'DO $$ BEGIN RAISE insufficient_privilege; EXCEPTION WHEN others THEN NULL; END $$'
check 'no forged refusal' "$before" "$(entries '"refusal"')"
as_clerk -c "DO \$\$ BEGIN RAISE insufficient_privilege USING MESSAGE = 'forged'; END \$\$" >/dev/null
check 'a raised 42501 is marked' '1 0' "$(entries '"raised":true') $(entries forged)"

ask 1 'BEGIN; LOCK TABLE vault; COMMIT'
check 'LOCK TABLE' 1 "$(entries '"command":"LOCK TABLE","objects":."public.vault"')"
ask 1 "SELECT lo_from_bytea(77, 'x'); SELECT lo_get(77); SELECT pg_describe_object(2613, 77, 0), pg_identify_object(2613, 77, 0); SELECT lo_open(77, 131072); SELECT lo_unlink(77)" >/dev/null
check 'large objects' '3 1' "$(entries '"write".*"large object 77"') $(entries '"read".*"lo_get".*"large object 77"')"
at 1 backup create "$DIR/backup" --pace 100 >/dev/null
check 'a backup' 1 "$(entries '"login":"cairn".*"command":"BACKUP"')"
at 1 restore "$DIR/backup" --table vault --as vault_again >/dev/null
check 'a restore' 1 "$(entries '"command":"RESTORE","objects":."public.vault_again".*"00000"')"
at 1 token new >/dev/null
check 'a token' 1 "$(entries "\"system_user\":\"uid $(id -u)\".*CREATE TOKEN")"
# With a foreign Host header, the node's own user must log in too.
curl -s --noproxy '*' -o /dev/null --cacert "$DIR/n1/certs/ca.crt" -u boss:secret -H 'Host: db.example' \
    -X POST "https://$(http_of 1)/token" -H 'X-Cairn: 1'
check 'a token of a role' 1 "$(entries '"login":"boss".*CREATE TOKEN')"
at 1 cert create-client clerk --out "$DIR" >/dev/null
check 'a certificate' 1 "$(entries 'CREATE CERTIFICATE","argument":"role clerk, serial [0-9]')"
at 1 upgrade finalize >/dev/null
ask 1 'SELECT cairn_node_drain(1, true)' >/dev/null
ask 1 'SELECT cairn_node_drain(1)' >/dev/null
check 'changes of the cluster, but no dry runs' '1 1' "$(entries 'FINALIZE UPGRADE') $(entries 'ALTER NODE 1.*node_drain')"

# Only a table of 1 MB is rewritten by a job. These rows keep that size when they are compressed.
ask 1 'ALTER TABLE vault ADD pad text'
ask 1 "INSERT INTO vault SELECT i, encode(sha512(int4send(i)), 'hex') FROM generate_series(1, 40000) i"
ask 1 'BEGIN; ALTER TABLE vault ALTER n TYPE int2; COMMIT' >/dev/null
check 'a rewrite that fails in a transaction' 1 "$(entries '"public.vault".*TYPE int2","sqlstate":"22003"')"
ask 1 'ALTER TABLE vault ALTER n TYPE smallint' >/dev/null
check 'a rewrite that fails' '1 1' "$(entries 'TYPE smallint') $(entries 'public.vault.*smallint","job":[0-9]*,"sqlstate":"22003"')"
ask 1 'ALTER TABLE vault ALTER n TYPE bigint'
check 'a rewrite that succeeds' '1 1' "$(entries 'TYPE bigint') $(entries 'bigint","job":[0-9]*,"sqlstate":"00000"')"
as_clerk -c 'RESET SESSION AUTHORIZATION; SET detach_jobs = on' -c 'CREATE UNIQUE INDEX CONCURRENTLY ON vault ((n % 2))' \
    -c 'SELECT cairn_job_wait(max(id)) FROM cairn_jobs' >/dev/null
check 'a detached job' '1 1' "$(entries 'CONCURRENTLY.*"job":[0-9]*}') $(entries '"JOB".*CONCURRENTLY.*"23505"')"

end_rounds
