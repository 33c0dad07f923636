# Prints the fields of descriptor.proto that hold OIDs, as rows for catalog_renumber.c. Fails if a
# field that could hold one has no mark, or a mark that does not fit its type.
BEGIN {
    marks["uint32"] = "^(plain|oid|own_oid|collation)$"
    marks["string"] = "^(plain|sql|oid_list|oid_prefix)$"
}
$1 == "message" { message = $2 }
$1 == "repeated" || $1 == "optional" { sub(/repeated|optional/, "") }
$1 in marks {
    if ($5 != "/*" || $6 !~ marks[$1] || $7 != "*/;") {
        printf "%s:%d: %s.%s needs a mark\n", FILENAME, FNR, message, $2 >"/dev/stderr"
        exit 1
    }
    if ($6 != "plain")
        printf "{\"%s\", %d, MARK_%s},\n", message, $4, toupper($6)
}
