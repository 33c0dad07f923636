#!/bin/sh
# cairnctl import FILE and cairnctl export.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/secure.sh"
unset XDG_CONFIG_HOME CAIRN_URL CAIRN_PROFILE
FILES=$(dirname "$0")/parquet
gives() { # STATUS TEXT ARGUMENT...
    want=$1 text=$2
    shift 2
    output=$(at 1 "$@")
    check "the status of $*" "$want" $?
    has "$*" "$text" "$output"
}
rows() { ask 1 "SELECT string_agg(r::text, '' ORDER BY r::text COLLATE \"C\") FROM $1 r"; }
number=0
loads() { # ROWS CONTENT OPTION...
    number=$((number + 1)) expected=$1
    printf '%b' "$2" >"$DIR/t$number"
    shift 2
    gives 0 Imported import "$DIR/t$number" "$@"
    check "the rows of t$number" "$expected" "$(rows "t$number")"
}
stops() { # MESSAGE CONTENT OPTION...
    expected=$1
    printf '%b' "$2" >"$DIR/bad"
    shift 2
    gives 5 "$expected" import "$DIR/bad" "$@"
}
node_up 1 --insecure
said 1 '^ready'

# ---- text files ----
loads '(007,1234.5,2024-01-31)(1,-2,2024-02-01)' \
    '\0357\0273\0277Report;;\r\n;;\r\nCode;Net Sum;Day\r\n007;1.234,5;31.01.2024\r\n\r\n1;(2);01.02.2024'
has 'the printed table' '"net_sum" numeric' "$output"
loads '(2024-01-02,)(2024-01-31,1000000)' 'a\tb\r1/31/2024\t1,000,000\r1/2/2024\tn/a\r'
loads '(é,1)' '\0377\0376a\0,\0b\0\n\0\0351\0,\00001\0'
loads '(é,1.234,2024-02-01)' '\0351;1,234;01/02/2024\nTotal;1;\n' \
    --encoding windows-1252 --decimal comma --date-order dmy --header none --skip-lines 2 --delimiter ';'
loads '(,😀,)(0.12345678901234567890123,,[1])' '{"a":0.12345678901234567890123,"b":null,"c":[1]}\n{"b":"\\ud83d\\ude00"}\n'
loads '(1)(2)' '[{"a":\n1},\n{"a":2}]'
loads '(45306,3kg)' 'a,b\n45306,3kg\n'
has 'serial dates' 'serial dates' "$output"
has 'units' '"3kg" have a unit' "$output"
loads '(192.168.100.200,1.234)' 'a,b\n192.168.100.200,1.234\n'
loads '(192.168.100.200,1.234)' 'a,b\n192.168.100.200,1.234\n' --types a=inet
loads '(1E5,"555 123 456",+49,"(1)",1.,Nan,4711-1-2)(234,112,+1,"(2)",2.,Inf,4712-1-2)' \
    'a,b,c,d,e,f,g\n1E5,555 123 456,+49,(1),1.,Nan,4711-1-2\n234,112,+1,(2),2.,Inf,4712-1-2\n'
has 'codes' '"1E5" may be a code. --types a=numeric' "$output"
loads '(0.5,1.5,0.01,2)(100000,1234,100,1000)' 'a,b,c,d\n1E5,1 234,1e+2,1 000\n0.5,1.5,1e-2,2\n' --types d=int
has 'an example of a changed number' '"1 234" is read as 1234' "$output"
loads '(100000)' '{"a":1E5}'
printf 'a,b,c,d\n2024-01-02 10:00,2024-01-02 10:00+05,2024-01-02 10:00,NULL\n' >"$DIR/bad"
gives 0 'drops the times of day' import "$DIR/bad" --types a=date,b=timestamp,c=timestamptz --dry-run
for note in 'drops the time zones' PGTZ "--null 'NULL'"; do has 'the notes' "$note" "$output"; done
loads '(1,"""x")(2,"y""")' 'a\tb\n1\t"x\n2\ty"\n' --quote none
loads "$(printf '(1,"x\n2\ty")')" 'a\tb\n1\t"x\n2\ty"\n' --quote double
loads "(1,\"it's, x\")" "'a','b'\n1,'it''s, x'\n" --quote single
stops '--quote single' "'a','b'\n1,'x'\n"
stops 'join lines 2 to 3' 'a\tb\n1\t"x\n2\ty"\n'
stops '--quote none' 'a\tb\n1\t"x\n'
stops '--quote none' 'a\tb\n1\t"x" y\n2\t"x" y\n3\t"x" y\n4\t"x" y\n'
stops 'line 3: the header is repeated' 'a,b\nx,y\na,b\nz,y\n'
stops --header 'name,,\na,b,c\nd,e,f\n'
stops --date-order 'a,b\n1,01/02/2024\n'
stops --decimal 'a;b\n1;1.234\n'
stops --delimiter 'a;b,c\nx;y,z\n'
stops --header '1,2\n3,4\n'
stops --header 'name\nDoe, J\nRoe, K\n'
stops --encoding 'a,b\n1,\0351\n'
stops '--skip-lines 3' 'a,b\nx,1\nTotal,1\n'
stops '--skip-lines 2' 'a,b\n,kg\nx,1\ny,2\n'
stops 'line 3: a quotation mark' 'a,b\n1,2\n3,"x\n'
stops 'line 2: expected one valid JSON' '{"a":1}\n{"a":\n'
gives 2 'postgresql:// URI' import 'dbname=shop password=hidden'
stops 'is empty' ''
stops '1600 fields' "$(seq -s , 1601)"
awk 'BEGIN { print "a,b,c"; for (i = 0; i < 450; i++) printf "1,\"%10000s\",true\n", ""
    print "007,x,true\n1 234,x,true\n1,x,n" }' >"$DIR/bad"
gives 5 'line 452: "007"' import "$DIR/bad"
gives 3 '"rejected":3' import "$DIR/bad" --into late --rejects "$DIR/late" --json
gives 0 '"a" text' import "$DIR/bad" --scan-all --dry-run
check 'failures and dry runs leave no table' '' "$(ask 1 "SELECT to_regclass('bad')")"

# ---- an existing table, and bad rows ----
ask 1 'CREATE TABLE old (id int2 PRIMARY KEY, "Full Name" text)'
stops --ignore-extra-columns 'id,other\n1,2\n' --into old
stops 'line 5, column id' 'full name,ID\n"a\nb",1\n\nc,99999\n' --into old
printf 'full name,ID\na,1\n=b,1\nc,x\nd,2,3\ne,3.0\n' >"$DIR/old.csv"
gives 3 '{"rows":2,"rejected":3' import "$DIR/old.csv" --rejects "$DIR/rejects" --json
check 'the good rows' '(1,a)(3,e)' "$(rows old)"
check 'the rejected lines' '3 4 5 line' "$(cut -d , -f 2 "$DIR/rejects" | sort | xargs)"
has 'a rejected formula' "\"'=b,1\"" "$(cat "$DIR/rejects")"
ask 1 "CREATE TABLE t$((number + 1)) (tax int)"
loads '(38)' 'Tax %,tax\n19,38\n' --ignore-extra-columns
loads '(19,38)' 'Tax %,tax\n19,38\n'
gives 0 Adding import "$DIR/t$number"
check 'similar headings keep their columns' '(19,38)(19,38)' "$(rows "t$number")"

# ---- SQLite, and Parquet from another writer ----
sqlite3 "$DIR/app.db" "CREATE TABLE Lite (id integer PRIMARY KEY, mixed int, b blob, ok boolean, day date, f real);
    INSERT INTO Lite VALUES (1, 'x', x'00ff', 1, '2024-01-02', 0.1 + 0.2), (2, 5, NULL, 0, NULL, NULL)"
has 'SQLite from a pipe' 'PRIMARY KEY ("id")' "$(gzip <"$DIR/app.db" | at 1 import -)"
check 'the rows from SQLite' '(1,x,"\\x00ff",t,2024-01-02,0.30000000000000004)(2,5,,f,,)' "$(rows lite)"
gives 5 'needs the type bytea' import "$DIR/app.db" --from Lite --into bad --types b=text
sqlite3 "$DIR/twins.db" 'CREATE TABLE "a b" (n int); CREATE TABLE a_b (n int)'
gives 5 'both be named "a_b"' import "$DIR/twins.db"
for version in v1 v2; do
    gives 0 '100 rows' import "$FILES/$version.parquet"
    check "Parquet $version" "$(rows "(SELECT i, nullif(i % 3, 0), 'n' || i, i / 4::float8, round(-i / 100.0, 2),
        date '1969-12-01' + i, i % 2 = 0 FROM generate_series(0, 99) i)")" "$(rows $version)"
done

# ---- vectors ----
ask 1 'CREATE EXTENSION vector'
gives 0 '30 rows' import "$FILES/floats.parquet" --types 'embedding=vector(3)'
check 'Parquet lists of floats' "$(rows "(SELECT i, ARRAY[i, 0.25, -1e-7]::vector,
    CASE i % 3 WHEN 1 THEN '{}' WHEN 2 THEN ARRAY[NULL, i / 4::float8] END FROM generate_series(0, 29) i)")" "$(rows floats)"
ask 1 'CREATE TABLE vectors AS SELECT embedding, embedding::halfvec(3) AS half, embedding::sparsevec AS sparse FROM floats'
for format in csv jsonl parquet; do
    ask 1 "CREATE TABLE vectors_$format (LIKE vectors)"
    gives 0 'Exported 30 rows' export vectors "$DIR/vectors_$format.$format"
    gives 0 'Imported 30 rows' import "$DIR/vectors_$format.$format"
    check "vectors in $format" "$(rows vectors)" "$(rows "vectors_$format")"
done

# ---- exports ----
ask 1 "CREATE TABLE kinds (i int8, t text, n numeric(30,3), f real, d date, z timestamptz, u uuid, b bytea, j jsonb, a text[]);
    INSERT INTO kinds VALUES (-1, E' \"a\",\\t\\\\N\\r\\n', -0.005, 'NaN', '0044-03-15 BC', '1969-12-31 23:59:59.25+05:30',
        gen_random_uuid(), '\\x00', '{\"k\": [1]}', ARRAY['a\"b', NULL]);
    INSERT INTO kinds (t, d) VALUES ('', 'infinity'); CREATE TABLE again (LIKE kinds)"
for extension in csv.gz tsv.xz jsonl.zst parquet parquet.bz2; do
    gives 0 'Exported 2 rows' export kinds "$DIR/again.$extension"
    gives 0 'Imported 2 rows' import "$DIR/again.$extension"
    check "the round trip through $extension" "$(rows kinds)" "$(rows again)"
    ask 1 'DELETE FROM again'
    head -c -5 "$DIR/again.$extension" >"$DIR/cut.$extension"
    gives 5 damaged import "$DIR/cut.$extension"
done
ask 1 "CREATE TABLE nested AS SELECT ARRAY['\"1\"', '\"a\"', '[1, 2]', '{\"k\": 1}', NULL, '3']::jsonb[] AS a
    UNION ALL SELECT '{}'; CREATE TABLE nested_again (LIKE nested)"
gives 0 'Exported 2 rows' export nested "$DIR/nested_again.jsonl"
gives 0 'Imported 2 rows' import "$DIR/nested_again.jsonl"
check 'an array of JSON values' "$(rows nested)" "$(rows nested_again)"
gives 0 Exported export --query "SELECT 'é'::bytea AS b, md5('')::uuid AS u" "$DIR/bytes.parquet"
gives 0 Imported import "$DIR/bytes.parquet" --types b=text,u=text
check 'binary values in text columns' '(é,d41d8cd9-8f00-b204-e980-0998ecf8427e)' "$(rows bytes)"
gives 5 --overwrite export kinds "$DIR/again.parquet"
gives 5 'division by zero' export --query 'SELECT 1 / (i + 1) FROM kinds' "$DIR/failed.csv"
check_silent 'a failed export leaves no file' find "$DIR" -maxdepth 1 -name 'failed*'
check 'formulas' "$(printf "\357\273\277'@a,b\r\n'=1+1,-1\r")" \
    "$(at 1 export --query "SELECT '=1+1' AS \"@a\", -1 AS b;" - --spreadsheet)"
end_rounds
