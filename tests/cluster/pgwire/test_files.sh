#!/bin/sh
# Tests real-world input files: encodings, line endings, byte order marks, binary COPY, and cairnsql
# scripts.
. "$(dirname "$0")/../support/common.sh"
start_cluster "$1"
on() { "$BUILD/cairnsql" -d "$(node_url "$1")" -q -A -t -c "$2" 2>&1; }
ask() { on 1 "$1"; }

# copy_is WHAT OPTIONS DATA EXPECTED runs a COPY and compares EXPECTED with the client's messages,
# or with the table's contents if there are none.
copy_is() {
    printf "$3" >"$DIR/data"
    ask 'TRUNCATE f'
    "$BUILD/cairnsql" -d "$(node_url 2)" -q -c "\copy f FROM '$DIR/data' $2" >"$DIR/said" 2>&1
    [ -s "$DIR/said" ] || ask 'SELECT * FROM f ORDER BY a' >"$DIR/said"
    printf "$4" >"$DIR/expected"
    diff "$DIR/expected" "$DIR/said"
    round_is "$1" $?
}

ask "CREATE TABLE f (a int CHECK (a < 9), b text NOT NULL, c int UNIQUE, g text GENERATED ALWAYS AS (b || '!') STORED)"
copy_is 'lines as Windows ends them' '(FORMAT csv)' '1,x,2\r\n2,y,3\r\n' '1|x|2|x!\n2|y|3|y!\n'
copy_is 'lines as old Macintoshes end them' '(FORMAT csv)' '1,x,2\r2,y,3\r' '1|x|2|x!\n2|y|3|y!\n'
copy_is 'a lone carriage return' '(FORMAT csv)' '1,x,2\n2,y\r,3\n' 'ERROR:  unquoted carriage return found in data
HINT:  Use quoted CSV field to represent carriage return.
CONTEXT:  COPY f, line 2\n'
copy_is 'windows-1252' "(FORMAT csv, ENCODING 'win1252')" '1,\200\351,2\n' '1|€é|2|€é!\n'
copy_is 'a byte that is no character' '(FORMAT csv)' '1,x,2\n2,\351,3\n' 'ERROR:  invalid byte sequence for encoding "UTF8": 0xe9 0x2c 0x33
CONTEXT:  COPY f, line 2\n'
copy_is 'UTF-16' '(FORMAT csv, HEADER)' '\377\376a\0,\0b\0' 'ERROR:  invalid byte sequence for encoding "UTF8": 0xff
HINT:  The data appears to be UTF-16, which COPY does not support. Save the file as UTF-8, or convert it with iconv -f UTF-16 -t UTF-8.
CONTEXT:  COPY f, line 1\n'
copy_is 'a byte-order mark' '(FORMAT csv, HEADER match)' '\357\273\277a,b,c\n1,x,2\n' '1|x|2|x!\n'
copy_is 'an empty file' '(FORMAT csv, HEADER match)' '' 'ERROR:  wrong number of fields in header line: got 1, expected 3
CONTEXT:  COPY f, line 1: ""\n'
copy_is 'semicolons' '(FORMAT csv)' '1;x;2\n' 'ERROR:  invalid input syntax for type integer: "1;x;2"
HINT:  The line was read as a single value, but it has 2 '"';'"' in it. Check the DELIMITER and FORMAT options.
CONTEXT:  COPY f, line 1, column a: "1;x;2"\n'
copy_is 'a value of another type' '' '1\tx\t2\n2\tx\tzz\n' 'ERROR:  invalid input syntax for type integer: "zz"
CONTEXT:  COPY f, line 2, column c: "zz"\n'
long=$(printf 'é%.0s' 1 2 3 4 5 6 7 8 9 10)
long=$long$long$long$long$long
copy_is 'a long value' '' "1\tx\t$long$long\n" "ERROR:  invalid input syntax for type integer: \"$long$long\"
CONTEXT:  COPY f, line 1, column c: \"$long...\"\n"
copy_is 'a missing value' '' '1\tx\t2\n2\t\\N\t3\n' 'ERROR:  null value in column "b" of relation "f" violates not-null constraint
DETAIL:  Failing row contains (2, null, 3, null).
CONTEXT:  COPY f, line 2: "2	\\N	3"\n'
copy_is 'a value twice' '' '1\tx\t2\n2\ty\t3\n3\tz\t2\n' 'ERROR:  duplicate key value violates unique constraint "f_c_key"
DETAIL:  Key (c)=(2) already exists.
CONTEXT:  COPY f, line 3\n'
copy_is 'WHERE' "WHERE a > 1 AND b <> 'z'" '1\tx\t2\n2\ty\t3\n3\tz\t4\n' '2|y|3|y!\n'
copy_is 'WHERE and a fault behind it' 'WHERE a > 1' '1\tx\t2\n2\ty\t3\n9\tz\t4\n' 'ERROR:  new row for relation "f" violates check constraint "f_a_check"
DETAIL:  Failing row contains (9, z, 4, z!).
CONTEXT:  COPY f, line 3: "9	z	4"\n'

ask 'CREATE TABLE half (x int, y int, PRIMARY KEY (x, y)); ALTER TABLE f ADD CONSTRAINT f_half FOREIGN KEY (a, c) REFERENCES half MATCH FULL'
copy_is 'half a key under MATCH FULL' '' '1\tx\t\\N\n' 'ERROR:  insert or update on table "f" violates foreign key constraint "f_half"
DETAIL:  MATCH FULL does not allow mixing of null and nonnull key values.\n'
ask 'ALTER TABLE f DROP CONSTRAINT f_half'

ask "CREATE TABLE every (a int, b bigint, c numeric, d text, e timestamptz, f jsonb, g uuid, h bytea, i int[], j bool, k float, l date, m interval)"
ask "INSERT INTO every SELECT n, n * 10000000000, n / 7.0, 'é' || n, '2020-01-01'::timestamptz + n * interval '1 hour', '{\"a\": 1}',
    '00000000-0000-0000-0000-000000000001', '\\x00ff', ARRAY[n, NULL], n % 2 = 0, n / 3.0, date '2020-01-01' + n, n * interval '1 day'
    FROM generate_series(1, 3000) n; INSERT INTO every DEFAULT VALUES"
ask 'CREATE TABLE again (LIKE every)'
on 1 "\copy every TO '$DIR/binary' (FORMAT binary)" && on 2 "\copy again FROM '$DIR/binary' (FORMAT binary)"
[ "$(ask 'SELECT count(*) FROM (TABLE every EXCEPT ALL TABLE again) x')$(ask 'SELECT count(*) FROM again')" = 03001 ]
round_is 'binary COPY there and back' $?

mkdir "$DIR/s"
printf '\357\273\277\\set n 2\r\nSELECT :n AS x;\r\n\\if :{?nosuch}\r\nSELECT bad;\r\n\\else\r\n\\ir inner.sql\r\n\\endif\r\nCOPY f (a, b) FROM stdin;\r\n7\tx\r\n\\.\r\n\\restrict k\nSELECT b FROM f WHERE a = 7;\n\\unrestrict k\n' >"$DIR/s/outer.sql"
printf "SELECT 'SELECT ' || n FROM generate_series(1, 2) n \\\\gexec\n\\\\copy f (a, b) from program 'printf \"8,p\"' csv\nselec;\n" >"$DIR/s/inner.sql"
ask 'TRUNCATE f'
shell=$(cd "$BUILD" && pwd)/cairnsql
(cd / && "$shell" -d "$(node_url 1)" -q -A -t -f "$DIR/s/outer.sql") >"$DIR/said" 2>&1
printf '2\n1\n2\ncairnsql:%s/s/inner.sql:3: ERROR:  syntax error at or near "selec"\nLINE 1: selec;\n        ^\nx\n' "$DIR" | diff - "$DIR/said"
round_is 'a script as it was saved, with conditions and other scripts' $?

# The expected output was recorded with: psql -X -f NAME.sql >NAME.out 2>&1
for script in tests/unit/client/shell/*.sql; do
    name=$(basename "$script" .sql)
    (cd tests/unit/client/shell && "$shell" -d "$(node_url 1)" -f "$name.sql" 2>&1) | sed 's/^cairnsql:/psql:/' |
        diff "${script%.sql}.out" -
    round_is "cairnsql as psql: $name" $?
done

ask 'TRUNCATE f'
mkfifo "$DIR/s/typed"
"$shell" -d "$(node_url 1)" -q -A -t -f "$DIR/s/typed" >"$DIR/said" 2>&1 &
shell_pid=$!
exec 9>"$DIR/s/typed"
printf 'COPY f (a, b) FROM stdin;\n1\tx\n' >&9
until [ "$(ask "SELECT count(*) FROM pg_stat_activity WHERE state = 'active' AND query LIKE 'COPY f (a, b)%'")" = 1 ]; do
    sleep 0.1
done
kill -INT $shell_pid
printf '2\ty\n\\.\nSELECT count(*) FROM f;\n' >&9
exec 9>&-
wait $shell_pid
[ "$(tail -n 1 "$DIR/said")" = 0 ] && ! grep -q syntax "$DIR/said"
round_is 'an interrupted COPY: none of its rows stay, none is read as a statement' $?
end_rounds
