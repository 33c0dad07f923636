# Reads .def files, and prints "<cluster version> <table> <identity>" for each built-in object and
# for each item of syntax that can be stored.
BEGIN { FS = "[(), ]+" }
$1 == "FUNC" {
    sub(/, \.[a-z_]+ = .*/, ")") # The traits follow the version.
    match($0, /ARGS\([^)]*\)/)
    print $(NF - 1), "func", $2, $3, substr($0, RSTART, RLENGTH), $(NF - 2) == "NOK"
}
$1 == "FUNCTION" { print $4, "func", $2, $3 }
$1 == "TABLE" { print $4, "relation", $3, $6 }
$1 == "VIEW" { print $4, "relation", $3, $5 }
$1 == "INDEX_CLASS" { print $(NF - 1), "opclass", $2, $4 }
$1 == "OPCLASS" { print $(NF - 1), "opclass", $2, $3 }
$1 == "" && /_ops", INDEX_/ { print $9 + 0, "opclass", substr($2, 2), $4 }
$1 == "OPER" { print $(NF - 1), "oper", $2, $3, $4, $5 }
$1 == "CAST" { print $(NF - 1), "cast", $2, $3, $4, $6 }
$1 == "TYPE" { print $(NF - 1), "type", $3, $4 }
$1 == "EXTENSION" { print $(NF - 1), "extension", $2, $4 }
FILENAME ~ /\.control$/ && FNR == 1 { print $4 + 0, "script", FILENAME }

FILENAME !~ /\/ast\.def$/ || !/^[A-Z]/ { next }
{ since = match($0, /SINCE\([0-9]+/) ? substr($0, RSTART + 6, RLENGTH - 6) + 0 : 0 }
$1 ~ /_BEGIN$/ { owner = $2; first = since }
$1 == "VALUE" {
    value[owner, ++count[owner]] = $2
    value_since[$2] = since
}
first && $1 != "NODE_END" && $1 != "OFFSETS" {
    since = since > first ? since : first
    print since, "ast", owner, $2
    for (i = 1; $1 == "ENUM" && i <= count[$3]; i++) {
        name = value[$3, i]
        print (value_since[name] > since ? value_since[name] : since), "ast", owner, $2, name
    }
}
