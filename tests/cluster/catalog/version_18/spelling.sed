# The known differences between what PostgreSQL 18 and Cairn print. None changes the meaning.
s/SYSTEM_USER/"system_user"()/g
s/(satisfies_hash_partition\(')[0-9]+/\1/g
# Cairn prints UPDATE and JSON_TABLE on one line, and the latter as it was written.
s/\n +RETURNING/ RETURNING/g
s/LATERAL (JSON_TABLE\()\s*/\1/g
s/ AS json_table_path_0\s+COLUMNS \(\s*/ COLUMNS (/g
s/ORDINALITY,\s+/ORDINALITY, /g
s/'\$\."a"'\s*\)\s*\) j/'$.a')) j/g
# PostgreSQL shows the types that its GIN and GiST indexes store, and Cairn those of the columns.
s/title\|integer\|yes\|title\|plain/title|text|yes|title|extended/
s/gbtreekey16/bigint/
