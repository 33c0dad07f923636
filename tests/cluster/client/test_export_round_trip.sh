#!/bin/sh
# Every export imports again unchanged, and without an option. SEED and TABLES choose the random tables.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
NODES=1 start_cluster "$1"
tool() { "$BUILD/cairnctl" "$@" --url "$(node_http 1)" 2>"$DIR/said"; }
digest() { echo "(SELECT count(*) || ' ' || coalesce(md5(string_agg(r::text, '' ORDER BY r::text)), '') FROM $1 r)"; }
returns() { # TABLE COPY EXTENSION [OPTION...]; the comparisons run together at the end.
    table=$1 copy=$2 file=$DIR/$2.$3
    shift 3
    tool export "$table" "$file" "$@" >/dev/null || check "the export to $copy" '' "$(cat "$DIR/said")"
    # A single column has no room for the mark of text, and the export says so.
    case $copy in *_new) grep -q -e --types "$DIR/said" && return ;; esac
    tool import "$file" >/dev/null
    check "the import into $copy: $(tail -n 2 "$DIR/said")" 0 $?
    echo "SELECT '$copy' WHERE $(digest "$table") <> $(digest "$copy");" >>"$DIR/comparisons"
}

# ---- the bytes of a file that needs no mark, and of one that does ----
writes() { check "the export of $1" "$(printf '%b' "$2")" "$(tool export --query "SELECT * FROM (VALUES $1) v (a, b)" -)"; }
writes "('Total', 5), ('a', 1), ('North total', 2)" 'a,b\nTotal,5\na,1\nNorth total,2'
writes "('007', '12'), ('1', '3')" 'a,b\n007,12\n1,3'
writes "('x', 1), ('Total', 1)" '"a",b\nx,"1"\nTotal,1'
writes "(1, NULL), (NULL, '25/03/2024')" 'a,"b"\n"1",\n,25/03/2024'
writes "(now(), 1), (NULL, NULL) OFFSET 1" '"a",b\n,'

q 'CREATE TABLE empty (a int); CREATE TABLE empty_lz4 (a int)'
returns empty empty_lz4 jsonl.lz4
tool export missing "$DIR/missing.csv.lz4"
check 'a failure before the first byte' 5 $?

# ---- rows after the first 4 MB ----
number=0
for last in "NULL, NULL, NULL, NULL" "'Total', 1, '1', 'x'" "'x', 1.5, '1', 'x'" "'x', 1, 'NA', 'x'"; do
    number=$((number + 1))
    q "CREATE VIEW long$number AS SELECT 'x' AS a, i::numeric AS b, i::text AS c, repeat('x', 9000) AS d
        FROM generate_series(1, 480) i UNION ALL SELECT $last"
    returns "long$number" "long${number}_csv" csv
done
q "CREATE VIEW indented AS SELECT repeat('x', 9000) AS a, 'y' AS b FROM generate_series(1, 480)
    UNION ALL SELECT '', 'Total'"
returns indented indented_csv csv
q "CREATE VIEW footed AS SELECT repeat('x', 9000) AS a, i AS b FROM generate_series(1, 480) i
    UNION ALL SELECT 'Total', 7 UNION ALL SELECT 'Source: survey', NULL"
returns footed footed_csv csv
q "CREATE VIEW summed (a, b) AS VALUES ('x', 1), ('y', 2), ('Total', 3), ('Draft', NULL)"
returns summed summed_csv csv

# ---- random tables ----
q "CREATE EXTENSION hstore; CREATE EXTENSION vector; CREATE TYPE mood AS ENUM ('NA', 'Total', '1');
    CREATE TYPE pair AS (n int, m int); CREATE TYPE item AS (t text, a int[], j jsonb, h hstore);
    CREATE DOMAIN amounts AS numeric[]"
# A line has a type and its values. Text has several lines, so that whole columns look alike.
cat >"$DIR/values" <<'END'
text~~ ~ x ~"~a,b~a;b~a|b~x\ty~x\ny~x\t1\ny\t~\r~\\N~\\.~NULL~#x~sep=;~é😀~{"a":1}~''a''
text~=1+1~+49~-~@a~-1~'' =1
text~Total~Sum~North total~a~b~kg
text~1~2~3~kg
text~1~007~1,2~1.250~1 000~(1)~1e5~-0~NA~~n/a
text~25/03/2024~01/02/2024~2024-01-02~2024-01-02 03:04:05~1/2/54
varchar(9)~TRUE~false~null
char(3)~~1~a
name~a~1,234
boolean~t~f
smallint~1~2~3~-32768
integer~2019~2020~45306~-1
bigint~9223372036854775807~-9223372036854775808~0
numeric~1.250~2.500~1000~-0.001~NaN~Infinity~1e40
numeric(8,3)~1.25~2.375~-100
real~1.125~1e-30~-0~NaN~-Infinity
double precision~0.1~1.001~1e300~Infinity
money~1250~-0.5~1
date~2024-01-02~0044-03-15 BC~infinity~4711-01-02~10000-01-01
timestamp~2024-01-02 00:00~2024-01-02 03:04:05.000006~-infinity~0001-01-01 12:00 BC
timestamptz~2024-01-02 03:04:05+05:30~1900-01-01 00:00+00~infinity
time~00:00~24:00~10:00:00.5
timetz~10:00-12~10:00+05:30:15~03:00-05:30
interval~1 day~-1 year 2 mons -03:00~10:00~0
uuid~00000000-0000-0000-0000-000000000000~a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11
bytea~~\\x00ff~a
bit(3)~001~101
varbit~~0~10
inet~192.168.100.200~::1/64
cidr~10.0.0.0/8
macaddr~08:00:2b:01:02:03
oid~0~4294967295
pg_lsn~1/2
xml~<a>1,\n2</a>~1
tsvector~~a:1 b
tsquery~a & !b
json~null~1.0~"x"~{"a": [1, null]}~[]~true
jsonb~null~""~"null"~{"a": null}~[1, 2]~1e3
jsonpath~$.a[*]
point~(1,2)~(1.5,-3)
box~(1,1),(0,0)
path~[(0,0),(1,1)]
circle~<(1,2),3>
int4range~empty~[1,5)~(,)
numrange~(1,250)~[1.250,)
tstzrange~[2024-01-01,infinity)~empty
datemultirange~{}~{[2024-01-01,2024-02-01),[2025-01-01,)}
integer[]~{}~{1,NULL}~{{1},{2}}~[0:1]={1,2}
text[]~{"",NULL,"NULL"," a"}~{"a,b","\\"","{"}
date[]~{2024-01-02,infinity,NULL}~{"0044-03-15 BC"}
double precision[]~{NaN,1e300,-0}
jsonb[]~{"null",NULL}~{"[1]","\\"a\\""}~{{1},{2}}
box[]~{(1,1),(0,0);NULL}
hstore~~a=>1,b=>NULL
vector(2)~[1,2.5]
mood~NA~Total~1
pair~(1,2)~(,)~(1,234)
item~("",{1},null,a=>1)~(null,"[0:0]={1}",,)~(,,"[null]",)
item[]~{"(a,{1},null,)",NULL}~{"(,[2:2]={1},1,)"}~{"(x,{},1,)"}
amounts~{1.250}~[0:0]={1}
END
# Prints one statement for each table. Every line of values is used in turn.
awk -F '~' -v seed="${SEED:-1}" -v tables="${TABLES:-28}" -v q="'" '
    function draw(n) { seed = seed * 16807 % 2147483647; return seed % n }
    { line[NR - 1] = $0 }
    END {
        split("a b c d e f", names, " ")
        for (t = 1; t <= tables; t++) {
            width = t % 3 ? 2 + draw(4) : 1
            columns = ""
            for (c = 1; c <= width; c++) {
                kind[c] = c == 1 && draw(2) ? draw(7) : used++ % NR
                split(line[kind[c]], parts, "~")
                columns = columns (c > 1 ? ", " : "") "\"" names[c] (c > 2 && draw(3) == 0 ? " x," : "") "\" " parts[1]
            }
            printf "CREATE TABLE t%d (%s)", t, columns
            for (rows = draw(7); rows; rows--) {
                printf "; INSERT INTO t%d VALUES (", t
                is_empty = draw(8) == 0
                for (c = 1; c <= width; c++) {
                    count = split(line[kind[c]], parts, "~")
                    printf "%s%s", (c > 1 ? ", " : ""), is_empty || draw(8) == 0 ? "NULL" : "E" q parts[2 + draw(count - 1)] q
                }
                printf ")"
            }
            split("csv tsv jsonl parquet semicolons", copies, " ")
            for (c = 1; c <= 5; c++)
                printf "; CREATE TABLE t%d_%s (LIKE t%d)", t, copies[c], t
            print ";"
        }
    }' "$DIR/values" >"$DIR/tables"
check 'the random tables' '' "$(sql "$(node_url 1)" -f "$DIR/tables" 2>&1)"
number=0
set -- '' .gz .zst .xz .bz2 .lz4 ''
while read -r statement <&3; do
    number=$((number + 1))
    for format in csv tsv jsonl parquet; do
        returns "t$number" "t${number}_$format" "$format$1"
        set -- "$@" "$1"
        shift
    done
    returns "t$number" "t${number}_semicolons" csv --delimiter ';'
    returns "t$number" "t${number}_typed" parquet
    # CSV has no types, so a new table prints floats and the text "false" in other ways.
    case $statement in *' real'* | *' double'* | *' varchar'*) ;; *) returns "t$number" "t${number}_new" csv ;; esac
done 3<"$DIR/tables"
check 'the copies that differ' '' "$(sql "$(node_url 1)" -f "$DIR/comparisons" 2>&1)"
end_rounds
