#!/bin/sh
# A file import changes no value on thin evidence, rejects only bad rows, and reads its own exports.
. "$(dirname "$0")/common.sh"
NODES=1 start_cluster "$1"
ask() { sql "$(node_url 1)" -c "$1" 2>&1; }
says() { check "the output for t$number" "$1" "$(grep -o -m 1 -F -e "$1" "$DIR/said" || cat "$DIR/said")"; }
tool() { "$BUILD/cairnctl" "$@" --url "$(node_http 1)" >"$DIR/said" 2>&1; }
rows() { ask "SELECT string_agg(r::text, '' ORDER BY r::text) FROM $1 r" | tr -d '"'; }
number=0
next() { # [COLUMNS]
    number=$((number + 1))
    [ -z "${1:-}" ] || ask "CREATE TABLE t$number ($1)"
}
imports() { # STATUS CONTENT OPTION...
    wanted_status=$1
    printf '%b' "$2" >"$DIR/file"
    shift 2
    tool import "$DIR/file" --into "t$number" "$@"
    found_status=$?
    check "the status for t$number: $(tail -n 2 "$DIR/said")" "$wanted_status" "$found_status"
}
loads() { # COLUMNS ROWS CONTENT OPTION...
    next "$1"
    expected=$2
    shift 2
    imports 0 "$@"
    check "the rows of t$number" "$expected" "$(rows "t$number")"
}
stops() { # COLUMNS MESSAGE CONTENT OPTION...
    next "$1"
    expected=$2
    shift 2
    imports 5 "$@"
    says "$expected"
}

# ---- decimal marks and date orders ----
loads '' '(1.250,3)(2.500,4,5)' 'a,b\n1.250,3\n2.500,"4,5"\n'
next 'a numeric, b int'
imports 3 'a,b\n1.250,3\n2.500,"4,5"\n' --rejects "$DIR/rejects"
check 'a rejected cell decides nothing' '(1.250,3)' "$(rows "t$number")"
stops 'a numeric, b numeric' '"1.250" in column "a" is ambiguous' 'a,b\n1.250,3\n2.500,"4,5"\n'
stops 'a numeric' ambiguous 'a\n1.250\n2.500\n"4,5"\n'
stops '' ambiguous 'a;b\n1.250;3\n2.500;4,5\n'
stops '' ambiguous 'a;b\n1,250;3\n2,500;4.5\n'
loads '' '(1250,3.5)(2,4.5)(3,0.5)' 'a;b\n1.250;3,5\n2;4,5\n3;0,5\n'
loads '' '(101,102,103,1234500)(7,12300)' 'a,b\n"101,102,103","1,234,500"\n7,"12,300"\n'
stops '' ambiguous 'a,b\n03/25/2024,01.02.2024\n03/26/2024,01.02.2024\n'
stops '' ambiguous 'a\n03/25/2024\n01.02.2024\n'
stops '' ambiguous 'a,b\n03/25/2024,01/02/2024\n'
stops '' ambiguous 'a\n01/02/2024\n03/25/2024\n03/26/2024\n27/03/2024\n'
loads '' '(2024-03-25,2024-01-02)(2024-03-26,)' 'a,b\n03/25/2024,01/02/2024\n03/26/2024,\n'

# ---- spans, footnotes, money and elements ----
loads '' '(2024-03-15 10:00-12:00,2024-03-15 08:00:00+00)' 'a,b\n2024-03-15 10:00-12:00,2024-03-15 03:00:00-05:00\n'
stops 'a timestamptz' 'span of time' 'a\n2024-03-15 10:00 - 12:00\n'
stops 'a time' 'span of time' 'a\n10:00-12:00\n'
loads '' '((1),-12)(1,234,500,1234500)' 'a,b\n"1,234,500","1,234,500"\n(1),(12)\n'
says '"(12)" is read as -12'
loads '' '(-1.50,-3)(2.00,4)' 'a,b\n(1.50),(3)\n2.00,4\n'
stops 'a int' footnote 'a\n880\n(1)\n'
loads 'a money, b money[], c numrange, d daterange, e date[]' \
    '($12.50,{$1.50},[1.5,1250),[2024-02-01,),[0:1]={2024-02-01,NULL})' \
    'a;b;c;d;e\n12,50 $;{"1,5 $"};["1,5",1.250);[01/02/2024,);[0:1]={01/02/2024,NULL}\n' --decimal comma --date-order dmy
loads 'a money, b numeric(3,1)' '($1,250.00,1.3)($12.50,)' 'a,b\n"$1,250",1.25\n"12,50 $",\n'
says 'rounds 1.25'
loads '' '(2020-01-01 10:00:00.123457)' 'a\n2020-01-01 10:00:00.123456789\n'
says 'rounds 2020-01-01 10:00:00.123456789'
loads 'a time' '(10:00:00.123456)(11:00:00)' 'a\n10:00:00.123456000\n11:00:00.0000001\n'
says 'rounds 11:00:00.0000001'
stops 'a date[]' ambiguous 'a\n{01/02/2024}\n'
stops 'a numeric[], b int' 'quote each element' 'a;b\n{1,5};1\n' --decimal comma
tool export --query "SELECT now() AS a, now() AS b" "$DIR/times.parquet"
tool import "$DIR/times.parquet" --types a=date,b=timestamp
says 'drops the times of day'
says 'drops the time zones'

# ---- headings, totals and titles ----
loads '' '(10,9)' 'Price ($),Price (€)\n10,9\n'
imports 0 'price (€),Price ($)\n9,10\n'
imports 0 'Price (€)\n9\n'
imports 5 'Price (£)\n8\n'
check 'similar headings keep their columns' '(,9)(10,9)(10,9)' "$(rows "t$number")"
stops 'price int, price_2 int' 'is similar' 'Price (€),Price ($)\n9,10\n'
loads '"A+" int, "A-" int' '(1,2)' 'a-,a+\n2,1\n'
stops '' 'line 4 looks like a row of totals' 'a,b\nx,1\ny,2\nTotal,4\nSource:,survey\n'
stops '' 'line 4 looks like a row of totals' 'a,b\nx,1\ny,2\nNorth total,3\nz,7\n'
stops '' 'line 2 looks like a row of totals' 'a,b\nTotal,3\nx,1\ny,2\n'
loads '' '(Total,5)(x,1)(y,2)' 'a,b\nx,1\nTotal,5\ny,2\n'
stops '' 'whether line 1 has' 'Staff,spring\n\nname,city\nAsh,Leeds\n'
stops '' 'whether line 1 has' 'Staff list, spring\nBy Ash, Elm\nname,city\nAsh,Leeds\n'
loads '' '(Ash,Leeds)(Elm,York)' 'name, city\n\nAsh, Leeds\n\nElm, York\n'

# ---- exports ----
ask "CREATE EXTENSION hstore; CREATE TYPE item AS (t text, n int[], h hstore, j jsonb);
    CREATE TABLE part (bins text, day text, kg numeric, price money, during tstzrange, boxes box[] DEFAULT '{(1,1),(0,0);NULL}',
        items item[] DEFAULT ARRAY[('a,b', '{{1},{NULL}}', 'k=>v,n=>NULL', '[1]')::item, NULL, ('', NULL, '', NULL)::item]);
    INSERT INTO part SELECT i || ',2', '25/03/2024', 1.250, -1234.5, '[2024-01-01,infinity)' FROM generate_series(1, 3) i"
for extension in csv tsv jsonl parquet; do
    next 'LIKE part'
    tool export part "$DIR/part.$extension"
    tool import "$DIR/part.$extension" --into "t$number"
    check "the round trip through $extension" "$(rows part)" "$(rows "t$number")"
done
for extension in csv jsonl; do
    tool import "$DIR/part.$extension" --into "$extension"
    check "a new table from $extension" '1,2|25/03/2024|1.250' "$(ask "SELECT min(bins), min(day), min(kg) FROM $extension")"
done
stops 'a item' 'does not have the structure' '{"a": {"other": 1}}'
loads 'a int' '' '' --format jsonl
tool export --query "SELECT * FROM (VALUES (NULL), ('')) v (\"a,b\")" "$DIR/empty.csv"
says --keep-empty-rows
tool import "$DIR/empty.csv" --keep-empty-rows
check 'NULL and the empty string' '2|1' "$(ask 'SELECT count(*), count(a_b) FROM empty')"

# ---- rejected rows in a table that references itself ----
next "id int PRIMARY KEY CHECK (id <> 8), boss int REFERENCES t$((number + 1)), mate int REFERENCES t$((number + 1))"
imports 3 "id,boss,mate\n1,4,\n2,04,\n3,99,\n1,,\n5,4,6\n6,,5\n7,8,\n8,,7\n9,3,\n4,100,
$(awk 'BEGIN { for (i = 100; i < 4300; i++) print i "," i + 1 "," }')\n4300,4300,\n" --rejects "$DIR/orphans"
check 'only bad rows are rejected' 'line 4 5 8 9 10' "$(cut -d , -f 2 "$DIR/orphans" | sort -n | xargs)"
check 'the others are loaded' 4206 "$(ask "SELECT count(*) FROM t$number")"

# ---- memory; a sanitizer's runtime cannot start under such a limit ----
if ! grep -qaE '__[at]san_init' "$BUILD/cairnctl"; then
    { printf 'a,b\n1,"' && head -c 40000000 /dev/zero | tr '\0' x; } >"$DIR/long.csv"
    prlimit --data=30000000 "$BUILD/cairnctl" import "$DIR/long.csv" --rejects "$DIR/none" --url "$(node_http 1)" >"$DIR/said" 2>&1
    check 'a lack of memory leaves no file' 5 "$?$(find "$DIR" -maxdepth 1 -name none)"
    says 'out of memory'
fi
end_rounds
