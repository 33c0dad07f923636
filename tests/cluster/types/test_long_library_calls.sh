#!/bin/sh
# ICU takes texts of more than 4 MB, and an XPath expression runs until it ends or is canceled.
# The XML parser has limits where its time would grow faster than the text.
. "$(dirname "$0")/../support/common.sh"
NODES=1 start_cluster "$1"
url=$(node_url 1)

sql "$url" -c "CREATE COLLATION loose (provider = icu, locale = 'und-u-ks-level1', deterministic = false)" \
    -c "CREATE TABLE t AS SELECT repeat('é😀', 710000) AS body"
check 'the end of a long text decides' 't|t' "$(sql "$url" -c "SELECT body || 'a' < (body || 'B') COLLATE \"en-x-icu\",
    body || 'a' = (body || 'A') COLLATE loose FROM t")"
check 'case conversion' 't|t' "$(sql "$url" -c "SELECT upper(body COLLATE \"en-x-icu\") = repeat('É😀', 710000),
    upper(repeat('ß ', 1500000) COLLATE \"en-x-icu\") = repeat('SS ', 1500000) FROM t")"
check 'searches' '2|t' "$(sql "$url" -c "SELECT strpos('x' || body COLLATE loose, 'E'), body COLLATE loose LIKE 'E%' FROM t")"

sql "$url" -c "CREATE TABLE x AS SELECT ('<a>' || repeat('<b/>', 7500) || '</a>')::xml AS doc"
check 'a timeout ends an XPath expression' 'ERROR:  canceling statement due to statement timeout' \
    "$(sql "$url" -c "SET statement_timeout = '2s'" -c "SELECT xpath('/a/b[../b[../b[../c]]]', doc) FROM x" 2>&1)"
check 'over 50 million steps' '{7500}' "$(sql "$url" -c "SELECT xpath('count(/a/b[not(../c)])', doc) FROM x")"

# parse BEFORE FORMAT COUNT AFTER [MEMORY] parses a document with COUNT numbered items, and prints t or the SQLSTATE.
parse() {
    sql "$url" -v VERBOSITY=sqlstate -c "SET statement_mem_limit = '${5:-256MB}'" -c "SELECT xmlparse(DOCUMENT '$1' ||
        string_agg(format('$2', i), '') || '$4') IS NOT NULL FROM generate_series(1, $3) i" 2>&1
}
check 'attributes for a worker thread' t "$(parse '<a' " a%s=\"''>''\"" 5000 '/>')"
check 'an error on that thread' 'ERROR:  2200M' "$(parse '<a' ' a%s="1"' 5000 ' a1="1"/>')"
check 'too many attributes' 'ERROR:  54000' "$(parse '<a' " a%s=''\">''" 100001 '/>')"
check 'namespace declarations' 'ERROR:  54000' "$(parse '<a' ' xmlns:a%s="u"' 100001 '/>')"
check 'the attributes of many elements' t "$(parse '<a>' '<b c="%s"/>' 5000 '</a>')"
check 'quotes in text' t "$(parse '<a>' ' a%s="1"' 5000 '</a>')"
check 'attributes in an entity' 'ERROR:  54000' \
    "$(parse '<!DOCTYPE a [<!ENTITY e "&#60;b' ' a%s=&#34;1&#34;' 100001 '/>">]><a>&e;</a>')"
check 'defaults for a worker thread' t "$(parse '<!DOCTYPE a [<!ATTLIST a' ' a%s CDATA "1"' 5000 '>]><a/>')"
check 'too many defaults' 'ERROR:  54000' "$(parse '<!DOCTYPE a [<!ATTLIST a' ' a%s CDATA "1"' 100001 '>]><a/>')"
long_default="<!DOCTYPE a [<!ATTLIST b c CDATA \"$(printf '%050000d' 0)\">"
check 'the memory of defaults' 'ERROR:  53200' "$(parse "$long_default]><a>" '<b/>' 1000 '</a>' 32MB)"
check 'and of those in an entity' 'ERROR:  53200' "$(parse "$long_default<!ENTITY e \"" '<b/>' 1000 '">]><a>&e;</a>' 32MB)"
end_rounds
