#!/bin/sh
# A file import changes no value silently on thin evidence, rejects only bad rows, and reads its own exports.
. "$(dirname "$0")/../support/common.sh"
NODES=1 start_cluster "$1"
says() { check "the output for t$number" "$1" "$(grep -o -m 1 -F -e "$1" "$DIR/said" || cat "$DIR/said")"; }
tool() { "$BUILD/cairnctl" "$@" --url "$(node_http 1)" >"$DIR/said" 2>&1; }
rows() { q "SELECT string_agg(r::text, '' ORDER BY r::text) FROM $1 r" | tr -d '"'; }
number=0
next() { # [COLUMNS]
    number=$((number + 1))
    [ -z "${1:-}" ] || q "CREATE TABLE t$number ($1)"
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
guesses() { # COLUMNS ROWS CONTENT
    loads "$@"
    says 'the evidence is weak'
}
counts() { # COUNT CONTENT
    next
    imports 0 "$2"
    check "the row count of t$number" "$1" "$(q "SELECT count(*) FROM t$number")"
}
warns() { # CONTENT; every line below the header is loaded.
    counts "$(printf '%b' "$1" | sed 1d | grep -c .)" "$1"
    says 'is loaded as data'
}
stops() { # COLUMNS MESSAGE CONTENT OPTION...
    next "$1"
    expected=$2
    shift 2
    imports 5 "$@"
    says "$expected"
}

# ---- decimal marks and date orders ----
counts='a,b\nu,7.850\nv,2.131\nw,1.863\nx,594\ny,833\nz,22\n'
stops '' '"7.850" in column "b" is ambiguous' "${counts}zz,100"
loads '' '(u,7.850)(v,2.131)(w,1.863)(x,594)(y,833)(z,22)(zz,100)' "${counts}zz,100" --decimal point
stops '' ambiguous "$(printf '%s' "$counts" | tr , ';')"
counts 6 'gross,net\n7.850,7.125\n2.131,2.005\n1.863,1.500\n12,11\n15,14\n22,20\n'
loads '' '(u,7850)(v,2131)(w,1863)(x,594)(y,833)(z,22)' "${counts}Gesamtergebnis,13.293"
loads '' '(u,7850)(v,2131)(w,1863)(x,594)(y,833)(z,22)' "$counts" --decimal comma
stops '' ambiguous 'a,b\n3.098,8.170\n3.557,9.315\n2.441,9.156\n785,8.094\n204,3.945\n36,110\n'
loads '' '(x,4.5)(y,3)' 'a,b\nx,"4,5"\ny,3\n'
says 'read with a decimal comma'
loads '' '(x,1,2)(y,3)' 'a,b\nx,"1,2"\ny,3\n'
says 'stays text'
loads '' '(x,1.2)(y,12.50)' 'a,b\nx,"1,2"\ny,"12,50"\n'
loads '' '(1.5,4,5)' 'a,b\n1.5,"4,5"\n'
loads '' '(u,7.850)(v,2.131)(w,1.863)(x,999)(y,999)(z,999)' 'a,b\nu,7.850\nv,2.131\nw,1.863\nx,999\ny,999\nz,999\n'
loads '' '(u,7.333)(v,2.667)(w,1.333)(x,10)(y,11)(z,12)' 'a,b\nu,7.333\nv,2.667\nw,1.333\nx,10\ny,11\nz,12\n'
loads '' '(1.250,3)(2.500,4,5)' 'a,b\n1.250,3\n2.500,"4,5"\n'
loads '' '(0.02,x)(1.14,y)' 'a,b\n"0,02",x\n"1,14",y\n'
next 'a numeric, b int'
imports 3 'a,b\n1.250,3\n2.500,"4,5"\n' --rejects "$DIR/rejects"
check 'a rejected cell decides nothing' '(1.250,3)' "$(rows "t$number")"
stops 'a numeric, b numeric' ambiguous 'a,b\n1.250,3\n2.500,"4,5"\n'
guesses 'a numeric' '(1250)(2500)(4.5)' 'a\n1.250\n2.500\n"4,5"\n'
guesses '' '(1250,3)(2500,4.5)' 'a;b\n1.250;3\n2.500;4,5\n'
stops '' ambiguous 'a,b\n"1,250","4,5"\n'
stops '' '"1.250" in column "a" is ambiguous' 'a;b;c\n1.250;4,5;4.5\n'
stops '' ambiguous 'a,b,c\nu,7.850,1.125\nv,2.131,2.250\nw,594,3.125\nTotal,10.575,\n'
stops '' ambiguous 'a;b\n1,250;3\n2,500;4.5\n'
loads '' '(1250,3.5)(2,4.5)(3,0.5)' 'a;b\n1.250;3,5\n2;4,5\n3;0,5\n'
loads '' '(101,102,103,1234500)(7,12300)' 'a,b\n"101,102,103","1,234,500"\n7,"12,300"\n'
stops '' ambiguous 'a,b\n03/25/2024,01.02.2024\n03/26/2024,01.02.2024\n'
guesses '' '(2024-01-02)(2024-03-25)' 'a\n03/25/2024\n01.02.2024\n'
guesses '' '(2024-03-25,2024-01-02)' 'a,b\n03/25/2024,01/02/2024\n'
guesses '' '(2024-03-25,2024-01-02)' 'a,b\n03.25.2024,01.02.2024\n'
stops '' ambiguous 'a,b\n25/03/2024,01.02.2024\n'
counts 13 "a\n$(seq -f %02g/01/2024 13)"
says 'the day first, but'
stops '' ambiguous 'a,b,c\n03/25/2024,25/03/2024,01/02/2024\n'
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
for footer in 'Total,4\nSource:,survey' 'Total,3\nSource: survey,' 'Total,3\n\nSource: survey' 'Sum,3\nConfidential,\nDraft,'; do
    stops '' 'line 4 looks like a row of totals' "a,b\nx,1\ny,2\n$footer\n"
done
for total in 3 4; do
    stops '' '--skip-lines 4-6' "a,b\nx,1\ny,2\nTotal,$total\n\nSource: survey\n"
    loads '' '(x,1)(y,2)' "a,b\nx,1\ny,2\nTotal,$total\n\nSource: survey\n" --skip-lines 4-6
done
counts 4 'a,b\nx,1\ny,2\nz,4\nTotal,5\nGrand total,12\n'
counts 3 'a,b,c\nx,u,1\ny,v,2\nz,w,4\nTotal,,7\n'
stops '' '--skip-lines 5' 'brand,stations\nNorth,1\nRapid,2\nStar,3\nTotal,6\n'
stops '' '--skip-lines 6' 'a,b,c\nw,10,1\nx,20,1\ny,5,1\nz,7,1\nSum,42,1\n'
counts 3 'a,b,c\nx,1,2\ny,2,2\nz,3,1\nTotal,6,5\n'
counts 3 'a,b\nx,1.50\ny,2.25\nz,3.25\nTotal,7.00\n'
warns 'a,b\nShell,10\nTotal,7\nBP,\n'
warns 'a,b,c\nShell,UK,10\nTotal,FR,7\nBP,UK,NA\nEni,IT,NA\n'
warns 'a,b\nx,oil\nTotal,oil\ny,\n'
warns 'a,b\nx,1\ny,2\nNorth total,3\nz,7\n'
warns 'a,b\nTotal,3\nx,1\ny,2\n'
loads '' '(Total,5)(x,1)(y,2)' 'a,b\nx,1\nTotal,5\ny,2\n'
stops '' 'whether line 1 has' 'Staff,spring\n\nname,city\nAsh,Leeds\n'
stops '' 'whether line 1 has' 'Staff list, spring\nBy Ash, Elm\nname,city\nAsh,Leeds\n'
loads '' '(Ash,Leeds)(Elm,York)' 'name, city\n\nAsh, Leeds\n\nElm, York\n'

# ---- exports ----
q "CREATE EXTENSION hstore; CREATE TYPE item AS (t text, n int[], h hstore, j jsonb);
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
    check "a new table from $extension" '1,2|25/03/2024|1.250' "$(q "SELECT min(bins), min(day), min(kg) FROM $extension")"
done
q "CREATE TABLE edge (label text, j jsonb, a int[], js jsonb[]);
    INSERT INTO edge VALUES ('x', NULL, '{1}', '{{1},{2}}'), ('Total', 'null', '[0:1]={1,2}', ARRAY['null'::jsonb, NULL])"
for extension in csv jsonl; do
    next 'LIKE edge'
    tool export edge "$DIR/edge.$extension"
    tool import "$DIR/edge.$extension" --into "t$number"
    check "labels, nulls and bounds through $extension" "$(rows edge)" "$(rows "t$number")"
done
tool export --query "SELECT 'a' AS a, 'b' AS b" "$DIR/twice.csv"
tool import "$DIR/twice.csv"
check 'a row that equals the header' '(a,b)' "$(rows twice)"
for values in '(NULL, NULL), (NULL, 1), (true, 2), (NULL, NULL)' "(NULL, NULL), ('x,y', ''), ('z', 'w')" \
    "('kg', 'm'), ('1', '2'), ('3', '4')" "(NULL, NULL), ('25/03/2024', 2)" "('4,5', 1), ('3', 2)"; do
    for extension in csv tsv; do
        next
        query="(SELECT * FROM (VALUES $values) v (a, b))"
        tool export --query "$query" "$DIR/t$number.$extension"
        tool import "$DIR/t$number.$extension"
        check "$values through $extension" "$(rows "$query")" "$(rows "t$number")"
        check_silent "the types of t$number" q "$query EXCEPT TABLE t$number"
    done
done
loads 'a int, b int' '(1,2)' 'a,b\n1,2\n,\n'
stops 'a item' 'does not have the structure' '{"a": {"other": 1}}'
loads 'a int' '' '' --format jsonl
tool export --query "SELECT * FROM (VALUES (NULL), ('')) v (\"a,b\")" "$DIR/empty.csv"
says --keep-empty-rows
tool import "$DIR/empty.csv" --keep-empty-rows
check 'NULL and the empty string' '2|1' "$(q 'SELECT count(*), count(a_b) FROM empty')"
loads '' '()(1)' '"a"\n1\nNA\n'
stops '' 'whether line 1 has' '"Ash",1,2\n"Elm",3,4\n'
stops '' 'row of totals' 'id,"unit price"\nx,1\nTotal,1\n'

# ---- names, years and encodings ----
loads '' '(1,2)' 'xmin,ymin\n1,2\n'
imports 0 'ymin,xmin\n4,3\n'
check 'the name of a system column' 4 "$(q "SELECT sum(xmin_) FROM t$number")"
loads '' '(2018-07-15)' 'a\n7/15/18\n'
stops '' '1970 to 2069' 'a\n7/15/54\n'
stops '' ambiguous 'a\n15/07/18\n'
days=$(seq -f %02g/04/21 30)
counts 31 "a\n$days\n01/05/21"
check 'daily dates with short years' 2021-05-01 "$(q "SELECT max(a) FROM t$number")"
stops '' ambiguous "a\n$days"
stops '' ambiguous "a\n$(seq -f %02g/04/01 26)\n$(seq -f %02g/05/01 26)"
loads '' '(x,1,2,3)' 'land,2019,2020,2021\nx,1,2,3\n'
loads '' '(x,1,2)(y,3,4)' 'land,2010,2019\nx,1,2\ny,3,4\n'
loads '' '(x,1,2)(y,3,4)' 'land,2024-01-01,2024-02-01\nx,1,2\ny,3,4\n'
stops '' 'whether line 1 has' 'Ash,2010,2019\nElm,1820,1830\nOak,1700,1710\n'
stops '' 'whether line 1 has' 'Ash,2024-01-01,2024-02-01\nElm,,\nOak,2024-03-01,\n'
stops '' 'unclear whether line 1' 'ann,2000,2001,2002\nbob,1990,1995,2011\n'

# No encoding is guessed, however plausible it is.
recodes() { # ENCODING WORD
    content=$(printf 'a,b\n1,x\n2,%s\n' "$2" | iconv -f UTF-8 -t "$1" | od -A n -v -t o1 | tr -d '\n' | sed 's/ /\\0/g')
    case $1 in UTF-*) line=1 ;; *) line=3 ;; esac
    stops '' "line $line: the text" "$content"
    says --encoding
    imports 0 "$content" --encoding "$1"
    check "the rows in $1" "(1,x)(2,$2)" "$(rows "t$number")"
}
recodes windows-1252 Müller
recodes KOI8-U Київ
recodes cp857 Gümüşhane
recodes GB18030 节点编号
recodes UTF-16LE plain
recodes UTF-32BE 😀
stops '' 'line 1: the text is not valid UTF-8' 'in \0346g\na,b,c\n1,2,3\n'
stops '' 'line 2: the text is not valid UTF-8' '{"a":"x"}\n{"a":"\0374"}\n'
stops '' 'line 3: the text is not valid UTF-8' 'a,b\r1,x\r2,\0303'
stops 'a int, b text' 'line 3' 'a,b\n1,Müller\n2,M\0374ller\n' --rejects "$DIR/unused"
check 'an invalid byte is more than a bad row' 0 "$(q "SELECT count(*) FROM t$number")"
stops '' 'line 3: the text is not valid shift_jis' 'a,b\n1,x\n2,\0201 \n' --encoding shift_jis
stops '' 'line 2: the text is not valid UTF-16LE' '\0377\0376a\0\n\0\0\0330x\0'
stops '' '--encoding UTF-16LE or' 'a\0\n\0x\0' --encoding UTF-16
loads '' '(é)' '\0357\0273\0277a\né\n' --encoding windows-1252
loads '' '(+AGE-)' '+/v8\n+AGE-\n'
# Characters and line ends cross the borders of blocks.
for encoding in UTF-8 GB18030; do
    next
    { echo a,b && seq -f '%g,€节点😀' 99999; } | sed 's/$/\r/' | iconv -f UTF-8 -t $encoding >"$DIR/long"
    tool import "$DIR/long" --into "t$number" --encoding $encoding
    check "a long file in $encoding" 99999 "$(q "SELECT count(*) FROM t$number WHERE b = '€节点😀'")"
    printf '0,\377\r\n1,x\r\n' >>"$DIR/long"
    tool import "$DIR/long" --into "t$number" --encoding $encoding
    says 'line 100001: the text is not valid'
done

# ---- published layouts: thousands, placeholders, and commas beside semicolons ----
loads '' '(u,8728,12345)(v,1250,54321)(w,59001,1001)(x,776,2002)(y,95,3003)' \
    'a,b,c\nu,"8,728","12,345"\nv,"1,250","54,321"\nw,"59,001","1,001"\nx,776,"2,002"\ny,95,"3,003"\n'
loads '' "$(seq -f '(r,%g001)' 11 20 | tr -d '\n')(s,101)(s,102)(s,103)" "a,b\n$(seq -f 'r,"%g,001"' 11 20)\n$(seq -f s,%g 101 103)"
for columns in '' 'a text, b numeric' 'a text, b int'; do
    loads "$columns" '(u,8728)(v,1250)(w,59001)(x,776)(y,195)(z,300)' 'a;b\nu;8.728\nv;1.250\nw;59.001\nx;776\ny;195\nz;300\n'
done
stops '' ambiguous 'a,b\nu,"8,728"\nv,"1,250"\nw,"59,001"\nx,999\ny,999\n'
stops '' ambiguous 'a,b\nu,"33,333"\nv,"66,667"\nw,"12,125"\nx,100\ny,200\nz,300\n'
stops '' ambiguous 'a,b\nu,"101,102"\nv,"103,110"\nw,"105,106"\nx,107\ny,108\nz,109\n'
for marker in … ... .. - – : n.a.; do
    loads '' '(w,,)(x,1.25,2024-01-31)(y,2.50,2024-02-01)(z,,)' "a,b,c\nw,$marker,$marker\nx,1.25,2024-01-31\ny,2.50,2024-02-01\nz,$marker,\n"
done
loads '' '(-,1)(x,2)' 'a,b\n-,1\nx,2\n'
loads '' '(K1,Meier,1.50,EUR)(K2,Kurz,2.50,EUR)' 'Konto;Name;Betrag, netto;Art\nK1;Meier;1,50;EUR\nK2;Kurz;2,50;EUR\n'
loads '' '(K1,Meier,1.50,7)(K2,Kurz,2.50,9)' 'Konto;Name;Betrag,netto;Zahl\nK1;Meier;1,50;7\nK2;Kurz;2,50;9\n'
loads '' '(1.5,2.5)(3.5,4.5)' 'Preis, netto;Preis, brutto\n1,5;2,5\n3,5;4,5\n'
loads '' '(K1,x,1.50)(K2,y,2.50)' 'Konten, Stand Mai\nKonto;Name;Betrag, netto\nK1;x;1,50\nK2;y;2,50\n'
loads '' '(1,10;20;30;40)(2,11;21;31;41)' 'id,sizes\n1,10;20;30;40\n2,11;21;31;41\n'
stops '' 'the delimiter could be' 'a,b;c\n1,2;3\n'

# ---- headers of several rows, totals, notes and uneven rows ----
columns() { q "SELECT string_agg(attname, ' ' ORDER BY attnum) FROM pg_attribute WHERE attrelid = 't$number'::regclass AND attnum > 0"; }
body='x,1,2,3\ny,4,5,6\nz,7,8,9\n' loaded='(x,1,2,3)(y,4,5,6)(z,7,8,9)'
joins() { # NAMES HEADER
    loads '' "$loaded" "$2\n$body"
    check "the names of t$number" "$1" "$(columns)"
}
joins 'land born_boys born_girls died' 'land,born,,died\n,boys,girls,'
says 'Lines 1 to 2 have the column names'
imports 0 "land,born,,died\n,boys,girls,\n$body"
joins 'land people_2010 people_2020 area' 'land,people,,area\n,2010,2020,'
joins 'site depth mass n' 'site,depth,mass,n\n(name),(m),(kg),'
loads '' '(1,2,3,4)(2,3,4,5)(3,4,5,6)' 'year,5-9,1-4,0\n1,2,3,4\n2,3,4,5\n3,4,5,6\n'
loads '' "(w,absent,,)$loaded(zz,absent,,)" "a,b,c,d\nw,absent,,\n${body}zz,absent,,"
stops '' 'line 2 looks like a row of units' "a,b,c,d\nw,absent,ill,\n$body"
body=$(seq 11 22 | sed 's/.*/r&,&,2/') loaded=$(echo "$body" | sed 's/.*/(&)/' | tr -d '\n')
for footer in 'Toplam,198.4,' 'North total,198,24' ',198,' 'Total Recall,198,2' 'Razem,500,9' \
    '\nThe Lord of the Rings and other stories,,' '\nMission: Impossible,,' '\n,,figures are provisional' '\nNote: new members,,\nZoe,,'; do
    warns "a,b,c\n$body\n$footer\n"
done
stops '' 'line 14 looks like a row of totals' "a,b,c\n$body\nTotal,198,24\nZoe,,\n"
warns "a,b,c\nTotal Recall,198,2\n$body"
warns 'a,b\n1,x\n2,y\n3,z\nnot yet assigned,'
for footer in 'Total,198,24' '合计,198,' 'Total,198.4,' 'Total,198,24\nSource: a survey' 'Fuente: INE' \
    '\nSource: a survey,,\n* estimated,,'; do
    loads '' "$loaded" "a,b,c\n$body\n$footer\n"
    says 'Skipping lines 1'
done
loads '' "$loaded" "a,b,c\nTotal,198,24\n$body"
says 'Skipping line 2, which has the totals'
loads '' "$loaded(s,198,24)" "a,b,c\n$body\ns,198,24" --skip-lines none
keeps() { loads '' "($1)$loaded" "a,b,c\n$body\n$1"; }
keeps 'the annual plan,198,24'
says 'Line 14 is loaded as data'
keeps 'source: mail,,'
loads '' "(,,a value that is text)$loaded" "a,b,c\n$body\n,,a value that is text"
loads '' "(re: lunch,,)$loaded" "a,b,c\n$body\n,,\nre: lunch,,"
flags=$(seq 11 22 | awk '{ print "r" $1 "," ($1 < 13) "," ($1 > 20) "," ($1 == 15) }')
for row in 's,2,2,0' ',2,0,0' 'total recall,0,0,1'; do
    for content in "$flags\n$row" "$row\n$flags"; do
        next
        imports 0 "a,b,c,d\n$content"
        check "a chance sum in t$number" 13 "$(q "SELECT count(*) FROM t$number")"
    done
done
stops '' 'line 4 looks like a row of totals' 'name,id\nShell,1\nEni,2\nTotal,3'
stops '' 'line 14 looks like a row of totals' "a,b,c\n$body\nTotal,70,7"
for row in 'Ann,(none),(none)' 'Alaska,(D),(S)' ',12b,'; do
    stops '' 'line 2 looks like a row of units' "a,b,c\n$row\n$body"
done
loads '' "(,2000,1950)$loaded" "a,b,c\n,2000,1950\n$body"
loads '' "$(seq -f '(ABC%g,x)' 100 110 | tr -d '\n')" "SHA256,name\n$(seq -f 'ABC%g,x' 100 110)"
stops '' 'expected 3 fields, but found 4' "a,b,c\n$body\nDoe, J,1,"
loads '' '(a)(b)' '"name"\n"a"\n"b"\n\n'
loads '' '(1,2024-01-02 10:00:00)' 'id,"geändert"\n1,2024-01-02T10:00:00\n'
loads '' "$loaded(s,198,3)" "a,b,c\n$body\ns,198,3"
loads '' "(s: a title that is much longer than the others,,)$loaded" "a,b,c\n$body\ns: a title that is much longer than the others,,"
stops '' 'line 14 looks like a row of totals' "a,b,c\n$body\nTotal,30,2"
loads '' '(Toplam,x,1)(Toplam,y,2)(Toplam,z,3)' 'a,b,c\nToplam,x,1\nToplam,y,2\nToplam,z,3'
loads '' "$loaded(s,1,2)" "a,b,c\n$body\ns,1,2,,"
stops '' 'expected 3 fields, but found 4' "a,b,c\n$body\ns,1,,2"
stops '' 'expected 3 fields, but found 4' "a,b,c\n$body\nr,1,\nDoe, J,1,"
next
query="(SELECT 'r' || i AS a, i AS b, 2 AS c FROM generate_series(11, 22) i UNION ALL SELECT 'all', 198, 24 ORDER BY 2)"
tool export --query "$query" "$DIR/t$number.csv"
tool import "$DIR/t$number.csv"
check 'an exported row that has the sums' "$(rows "$query")" "$(rows "t$number")"

# ---- data that resembles headings, totals, notes or an export ----
three='x,1,2,3\ny,4,5,6\nz,7,8,9'
for top in 'a,b,c,d\nAnn,absent,ill,excused' ',b,c,d\nw,<0.5,<0.1,<2' 'a,born,born,d\n,boys,girls,\nAnn,(none),(none),'; do
    stops '' 'looks like a row of units' "$top\n$three"
done
counts 3 "a,b,c,d\n,m,kg,s\n$three"
counts 4 'a,zip,b,c,d\nAnn,12345,none,ill,away\nx,A1,1,2,3\ny,B2,4,5,6\nz,C3,7,8,9'
counts 4 'a,b,c,d,e,f\n,5,low,high,mid,off\nx,6,1,2,3,4\ny,7,4,5,6,4\nz,8,7,8,9,4'
stops '' 'whether line 1 has' 'a,b,c,\nAnn,ill,away,note\nx,1,2,\ny,4,5,\nz,7,8,'
counts 2 'name,city\n\nAnn,Leeds\nBob,York'
counts 2 'name,city, state\nAnn,Leeds,WY\nBob,York,NY'
stops '' 'line 2' 'a,b\nx,\0z\ny,1\nz,2\nw,3'
for content in 'x,1\ny,2\nTotal Recall,3' 'Total Recall,3\nx,1\ny,2' 'x,1\ny,2\nDim sum,3' \
    'PiS,194\nKO,157\nRazem,7' 'uno,one\ndue,two\ntotale,total'; do
    counts 3 "a,b\n$content"
    says 'is loaded as data'
done
for content in 'a,b,c\nx,1,4\ny,2,5\nTotal sales,3,9' 'a,b\nx,1\ny,2\nz,4\nTotal sales,7' \
    'a,b\nx,1\ny,2\nRazem,3' 'a,b\nx,9\ny,-2\nRazem,7' 'a,b\nx,1 kg\ny,2 kg\nRazem,3 kg'; do
    warns "$content"
done
wide='a,b,c,d\nx,Bath,1,2\ny,Hull,3,4\n\nNote: new members,,,'
counts 5 "$wide\nAnn,Leeds,,\nBob,York,,"
warns "$wide\nAl,Leeds,,"
counts 6 'a,b\n1,x\n2,y\n3,z\nnot yet assigned,\n4,w\nnot yet assigned,'
loads '' '(1,1234.50)(2,3.00)' 'id,"price"\n1,"1,234.50"\n2,"3.00"\n'
loads '' '(1,2024-03-25)' 'id,"day"\n1,"25/03/2024"\n'
loads '' '(1,1234.50)(2,3.00)(3,)' 'id,"price"\n1,"1,234.50"\n2,3.00\n3,NA\n,\n'
loads '' '(1,2024-03-25)' 'id,"order"\n1,25/03/2024\n'
loads '' '(x,t)(y,f)' 'id,"order"\n"x",TRUE\n"y",FALSE\n'
loads '' '(1)(2)' '"x"\n1\n2\n\n'
loads '' '(x,t)' 'id,"order"\r\n"x",TRUE\r\n'
loads '' '(x,t)' 'id,"order"\n"x",TRUE'
loads '' '(x,TRUE)' 'id,"order"\n"x",TRUE\n'
loads '' '(x,TRUE)' '\0357\0273\0277id,"order"\r\n"x",TRUE\r\n'
marked='id,"order"\n"x",TRUE\ny,FALSE\n'
loads '' '(,TRUE)(y,FALSE)' "$marked" --null x
loads '' '(y,FALSE)' "$marked" --skip-lines 2
loads '' '(1,t)' 'id,"ok"\n1, TRUE\n'
loads '' '(1,a)(2,b)' 'id,"name"\n1,a,\n2,b,\n'
tool export --query "SELECT * FROM (VALUES (' =1'), (NULL)) v (a)" "$DIR/guarded.csv" --spreadsheet
tool import "$DIR/guarded.csv"
check 'the mark of an export with a formula' 2 "$(q 'SELECT count(*) FROM guarded')"

# ---- workbooks; openpyxl and xlwt wrote all but defined.xlsx, which has only the parts that are read ----
BOOKS=$(dirname "$0")/workbooks
for extension in xlsx xls; do
    tool import "$BOOKS/shop.$extension"
    says 'Skipping the hidden sheet "Secret"'
    check "the cells of $extension" '(1,Zoë Z
Lee,1.234,2024-02-29,2024-01-02 03:04:05,t,00501,12)(2,東京😀,-0.5,1999-12-31,,f,10001,1,5)' "$(rows shop_orders)"
    check 'a header of two rows' 3 "$(q 'SELECT sum(id) FROM shop_orders')"
    check 'long text' 2 "$(q "SELECT count(*) FROM shop_long WHERE text = repeat(substr('éя', n::int, 1), 9000)")"
    q 'DROP TABLE shop_orders, shop_long'
done
tool import "$BOOKS/shop.xlsx" --from secret
says 'line 3 looks like a row of totals'
tool import "$BOOKS/shop.xlsx" --from other
says 'Its sheets are "Orders", "Long"'
tool import "$BOOKS/shop.xlsx" --into one
says 'need --from'
tool import "$BOOKS/unclear.xlsx"
check 'unclear sheets are left out' '3(x,1)' "$?$(rows unclear_plain)"
says 'skipping sheet "Totals": line 3'
tool import "$BOOKS/unclear.xlsx"
check 'existing tables get all sheets or none' '5(x,1)' "$?$(rows unclear_plain)"
tool import "$BOOKS/unclear.xlsx" --from Numbers --header none
check 'a sheet that was left out' '(1,2)(3,4)' "$(rows unclear_numbers)"
tool import "$BOOKS/midnight.xlsx"
check 'the end of a day' '(1,12:00:00)(2,24:00:00)' "$(rows midnight)"
tool import "$BOOKS/layout.xlsx"
check 'a repeated header stops only its sheet' 3 "$?"
says 'skipping sheet "Twice": line 3'
says 'Skipping lines 12 to 13, which have the totals'
check 'totals in two rows' 55 "$(q 'SELECT sum(n) FROM layout_pivot')"
check 'notes' '(x,1)(y,2)(z,)' "$(rows layout_notes)"
check 'tables side by side' '(x,1)(y,2) (rate,0.5)' "$(rows layout_side_a1_b3) $(rows layout_side_d1_e1)"
check 'stacked tables' '(x,1)(y,2) (z,3)' "$(rows layout_stack_a1_b3) $(rows layout_stack_a5_b6)"
check 'an empty column as spacing' '(x,1,2,3)' "$(rows layout_spaced)"
check 'a total without a label' 55 "$(q 'SELECT sum(n) FROM layout_bare')"
check 'a summary below a table' '(max,6)(min,2)' "$(rows layout_stats_a6_b7)"
check 'the caption of a pivot table, and a detached note' '(x,1,2)(y,2,3)' "$(rows layout_cross)"
check 'times' 'time without time zone|interval|36:00:00' "$(q 'SELECT pg_typeof(a), pg_typeof(b), b FROM layout_times')"
tool import "$BOOKS/layout.xlsx" --from 'Twice!A3:B4' --into ranged
check 'a range' '(y,2)' "$(rows ranged)"
tool import "$BOOKS/layout.xlsx" --from 'Stack!A2:A6' --into legend
says 'If line 2 has the column names'
says 'below the empty line 4'
warns 'a,n\nx,1\ny,2\nx,4\nTotal x,5\nTotal y,2\n'
for extension in xlsx xls; do
    tool import "$BOOKS/legends.$extension"
    check "the rows of the sheets of text in $extension" '4 4 4 3 3 3 3 3' "$(for sheet in plain striped keys bold filled frozen words shapes; do
        q "SELECT count(*) FROM legends_$sheet; DROP TABLE legends_$sheet"
    done | xargs)"
done
check 'print titles, a filter and a defined table' '3|3|3' "$(q 'SELECT (SELECT count(age) FROM legends_printed),
    (SELECT count(age) FROM legends_filter), (SELECT count(age) FROM legends_table)')"
check 'a bold header with numbers' '(x,1,2)' "$(rows legends_numbers)"
next 'age text, years_since_birth text'
tool import "$BOOKS/legends.xlsx" --from Plain --into "t$number"
check 'the names of an existing table' 3 "$(q "SELECT count(age) FROM t$number")"
loads '' '(w,0.1234)(x,1.5)(y,2)(z,3)' 'w,0.1234\nx,1.5\ny,2\nz,3\n'
loads '' '(A,100)(B,150)(C,200)(D,250)' 'A,100\nB,150\nC,200\nD,250\n'
stops '' 'whether line 1 has' '0,1,2\n0,1,1\n1,0,2\n2,2,0\n'
loads '' '(1,2,)(3,4,)(5,6,)(7,8,9)' 'a,b,c\n1,2\n3,4\n5,6\n7,8,9\n'
stops '' 'expected 3 fields' 'a,b,c\n1,2,3\n4,5,6\n7,8,9\n1,2\n'
loads '' '(x,1,2)(y,3,4)' '"a"\t"b"\n"x"\t1\t2\n"y"\t3\t4\n'
check 'the names of rows' 4 "$(q "SELECT sum(a) FROM t$number")"
loads '' '(1,1.5)(2,50.256.625)' 'a;b\n1;1.5\n2;50.256.625\n'
check 'groups of columns, and labeled notes' '2|4|8' "$(q 'SELECT count(*), sum(north_min), sum(south_min) FROM legends_groups')"
loads '' '(0.5,1.5,2)' '0,1,2\n0.5,1.5,2\n'
loads '' '(x,1,0.5)' 'land,2019 (r),2020\nx,1,0.5\n'
check 'a row of units' 6 "$(q 'SELECT sum(depth) FROM legends_units')"
loads '' '(x,1)(y,2)' 'Bonds by region, in 2018\n\nland,usd\nx,1\ny,2\n,\nSource: a survey\n'
loads '' '(0,w)(1,x)(2,y)(3,z)' '0,w\n1,x\n2,y\n3,z\n'
loads '' "$(seq -f '(x,A%g)' 100 110 | tr -d '\n')" "$(seq -f 'x,A%g' 100 110)"
check 'placeholders above a header' 3 "$(q 'SELECT sum(n) FROM legends_placeholders')"
stops '' 'whether line 1 has' 'nm,400.25\n1,1.5\n2,2\n3,3\n'
tool import "$BOOKS/footers.xlsx"
check 'sheets whose first or last row is unclear' 3 $?
says 'skipping sheet "Customer": line 14'
says 'skipping sheet "Bare": line 4'
says 'skipping sheet "Withheld": line 2'
says 'From line 14, rows with a single text are loaded as data'
for expected in named:12 rounded:12 label:2 mark:12 long:12 sentences:12 lone:13 goals:13 film:13 words:12; do
    check "the rows of a sheet" "$expected" "$(q "SELECT '${expected%:*}:' || count(*) FROM footers_${expected%:*}")"
done
check 'two words continue the header of a sheet' 198 "$(q 'SELECT sum(b_depth) FROM footers_words')"
tool import "$BOOKS/headings.xlsx"
check 'sheets with further headings' 0 $?
check 'labeled rows of a header' '3|12' "$(q 'SELECT count(site), sum(depth) FROM headings_labeled')"
check 'the heading of notes' '(x,1,2)(y,4,5)(z,7,9)' "$(rows headings_cited)"
check 'a longer heading of notes' 3 "$(q 'SELECT count(*) FROM headings_noted')"
check 'two sums of five rows' 15 "$(q 'SELECT sum(depth) FROM headings_summed')"
check 'a second bold header' '(x,1,2)(y,4,5) (z,7,9)' "$(rows headings_bold_a1_c3) $(rows headings_bold_a4_c5)"
check 'words in regular type' 4 "$(q 'SELECT count(*) FROM headings_regular')"
loads '' '(1,2.5)(2,3)' 'Year;Inf\n1;2.5\n2;3\n'
stops '' 'whether line 1 has' 'x;Inf\ny;2.5\nz;3\n'
for first in x,failed,Inf name,failed,NaN name,-,Inf; do
    stops '' 'whether line 1 has' "$first\ny,1,2\nz,3,4\nw,5,6\n"
done
tool import "$BOOKS/sparse.xlsx"
for sheet in payable funds bold; do
    check "the rows without numbers in the sheet $sheet" 5 "$(q "SELECT count(*) FROM sparse_$sheet")"
done
tool import "$BOOKS/pivot.xlsx"
check 'pivot tables with and without totals' '(x,1)(y,3) (x,1)(y,3)(z,2)' "$(rows pivot_means) $(rows pivot_open)"
check 'the header of a pivot table of text' '(x)(y)' "$(rows pivot_list)"
tool import "$BOOKS/pivot.xlsx" --from Means --into all_means --skip-lines none
check 'the totals of a pivot table on request' 3 "$(q 'SELECT count(*) FROM all_means')"
tool import "$BOOKS/defined.xlsx"
check 'sheets with defined tables' 0 $?
check 'details above and below a defined table' '2|3' "$(q 'SELECT count(item), sum(n) FROM defined_report')"
says 'Skipping lines 6 to 6, which are below the data'
check 'the totals row of a defined table' '(x,1)(y,3)' "$(rows defined_mean)"
check 'adjacent defined tables' '(x,1)(y,2) (z,3) (w,4)' "$(rows defined_three_a1_b3) $(rows defined_three_c1_d2) $(rows defined_three_a4_b5)"
check 'an empty row in a defined table' 4 "$(q 'SELECT count(*) FROM defined_gap')"
check 'codes and hours' '(005011234,00501,30:00:00,2023-03-15 12:00:00,5)(100011234,021341234,06:00:00,2023-03-15 18:00:00,1200)' \
    "$(rows defined_formats)"
says 'the formulas in Formulas!B2:B3 may never have been calculated, and 2 of their 2'
tool import "$BOOKS/defined.xlsx" --from Report --into whole_report --skip-lines none
check 'the rows below a defined table on request' 3 "$(q 'SELECT count(item) FROM whole_report')"
tool import "$BOOKS/formula.xlsx"
says 'row 2, column 1 has no stored result'
head -c 9000 "$BOOKS/shop.xls" >"$DIR/cut.xls"
tool import "$DIR/cut.xls"
says damaged

# ---- nested Parquet ----
NESTED=$(dirname "$0")/parquet/nested.parquet
tool import "$NESTED"
check 'nested values' '{}|[]|{"n": null, "tags": []}|{}
{"a\"b",NULL,"NULL"}|[[1, 2], [3, null]]|{"n": 1, "tags": ["x"]}|{"k": 1.5}
|||' "$(q 'SELECT * FROM nested ORDER BY list')"
q 'CREATE TYPE tagged AS (n int, tags text[])'
next 'list jsonb, matrix int[], item tagged, pairs hstore'
tool import "$NESTED" --into "t$number"
check 'nested values in other types' '["a\"b", null, "NULL"]|{{1,2},{3,NULL}}|(1,{x})|"k"=>"1.5"' \
    "$(q "SELECT * FROM t$number WHERE (item).n = 1")"
tool import "$DIR/part.parquet" --into typed
check 'the types of an export' 'numeric|money|item[]' "$(q 'SELECT pg_typeof(kg), pg_typeof(price), pg_typeof(items) FROM typed LIMIT 1')"
check 'the values of an export' "$(rows part)" "$(rows typed)"

# ---- several files and tables ----
mkdir -p "$DIR/months" "$DIR/lake/year=2024/city=a%20b"
printf 'code,amount\n1,2\n' >"$DIR/months/april.csv"
printf 'amount,code,note\n2.5,007,x\n' >"$DIR/months/may.csv"
ln -s may.csv "$DIR/months/latest.csv"
echo words >"$DIR/months/README"
tool import "$DIR/months" --into months --primary-key code
check 'all files choose the columns' '(007,2.5,x)(1,2,)' "$(rows months)"
tool import "$DIR/months/april.csv" "$DIR/months/may.csv"
check 'a table for each file' '(1,2)(2.5,007,x)' "$(rows april)$(rows may)"
echo 1,2,3,4 >>"$DIR/months/may.csv"
tool import "$DIR/months"
says 'may.csv: line 3'
check 'all files are one transaction' '(1,2)' "$(rows april)"
cp "$NESTED" "$DIR/lake/year=2024/city=a%20b"
tool import "$DIR/lake" --into lake
check 'columns from folders' '6072|a b' "$(q 'SELECT sum(year), min(city) FROM lake')"
ln -s missing "$DIR/lake/link.parquet"
tool import "$DIR/lake" --into lake
says 'link.parquet: could not open'
tool import "${NESTED%/*}/untyped.parquet" "${NESTED%/*}/typed.parquet" --into merged
check 'a file without values leaves the type open' 'date|text[]|bigint[]|2' \
    "$(q 'SELECT pg_typeof(day), pg_typeof(tags), pg_typeof(sizes), count(*) FROM merged GROUP BY 1, 2, 3')"
sqlite3 "$DIR/music.db" 'CREATE TABLE album (artist int); CREATE TABLE artist (id integer PRIMARY KEY AUTOINCREMENT);
    INSERT INTO artist VALUES (1), (7); DELETE FROM artist WHERE id = 7; INSERT INTO album VALUES (1)'
tool import "$DIR/music.db"
check 'a generated key' 8 "$(q 'INSERT INTO artist DEFAULT VALUES RETURNING id')"
q 'TRUNCATE album, artist; ALTER TABLE album ADD FOREIGN KEY (artist) REFERENCES artist'
tool import "$DIR/music.db"
check 'parents are loaded first' '(1)' "$(rows album)"

printf 'id,Price $\n1,2\n' >"$DIR/dollars.csv"
printf 'id,Price %%\n1,2\n' >"$DIR/percent.csv"
tool import "$DIR/dollars.csv" "$DIR/percent.csv" --into prices
says '"Price %" means the same as "Price $"'

# ---- the forms of JSON Lines ----
loads 'a jsonb, b int' '(,1)' '{"a":null\t,"b":1}\n'
tool export --query "SELECT '1 2'::int2vector a, '3 4'::oidvector b" "$DIR/vectors.jsonl"
check 'vectors are arrays' '{"a":[1,2],"b":["3","4"]}' "$(cat "$DIR/vectors.jsonl")"
loads 'a int2vector, b oidvector' '(1 2,3 4)' "$(cat "$DIR/vectors.jsonl")"

# ---- rejected rows in a table that references itself ----
next "id int PRIMARY KEY CHECK (id <> 8), boss int REFERENCES t$((number + 1)), mate int REFERENCES t$((number + 1))"
imports 3 "id,boss,mate\n1,4,\n2,04,\n3,99,\n1,,\n5,4,6\n6,,5\n7,8,\n8,,7\n9,3,\n4,100,
$(awk 'BEGIN { for (i = 100; i < 4300; i++) print i "," i + 1 "," }')\n4300,4300,\n" --rejects "$DIR/orphans"
check 'only bad rows are rejected' 'line 4 5 8 9 10' "$(cut -d , -f 2 "$DIR/orphans" | sort -n | xargs)"
check 'the others are loaded' 4206 "$(q "SELECT count(*) FROM t$number")"

# ---- memory; a sanitizer's runtime cannot start under such a limit ----
if ! grep -qaE '__[at]san_init' "$BUILD/cairnctl"; then
    { printf 'a,b\n1,"' && head -c 40000000 /dev/zero | tr '\0' x; } >"$DIR/long.csv"
    prlimit --data=30000000 "$BUILD/cairnctl" import "$DIR/long.csv" --rejects "$DIR/none" --url "$(node_http 1)" >"$DIR/said" 2>&1
    check 'a lack of memory leaves no file' 5 "$?$(find "$DIR" -maxdepth 1 -name none)"
    says 'out of memory'
    { echo a,b && head -c 40000000 /dev/zero | tr '\0' x | fold -b -w 400000 | sed 's/^/1,/'; } >"$DIR/long.csv"
    prlimit --data=30000000 "$BUILD/cairnctl" import "$DIR/long.csv" --dry-run --url "$(node_http 1)" >"$DIR/said" 2>&1
    check 'long rows are not held together' 0 $?
fi
end_rounds
