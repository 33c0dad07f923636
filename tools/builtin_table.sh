#!/bin/sh
# builtin_table.sh TABLE FOLDER... prints one table of built-in objects: the core's rows and those
# of the extensions in the folders, in the order that the table's lookups need. The core includes
# the results from build/gen/types/builtin. extensions/README.md describes the rows.
set -eu
export LC_ALL=C
table=$1
shift
definitions=
for folder in "$@"; do
    [ -d "$folder" ] || { echo "builtin_table.sh: the folder $folder does not exist" >&2 && exit 1; }
    [ ! -e "$folder/extension.def" ] || definitions="$definitions $folder/extension.def"
done

# rows MACROS [CORE_FILE] prints the rows that begin with one of the macros.
rows() {
    # shellcheck disable=SC2086
    awk -v start="^($1)[(]" '$0 ~ start' "${2:-/dev/null}" $definitions
}
by_oid() { sort -s -t '(' -k 2,2n; }

# Fails for a row that no table would take, and for OIDs that another object could have.
check_rows() {
    # shellcheck disable=SC2086
    awk -F '[(,] *' '
        function fail(what) { print FILENAME ":" FNR ": " what | "cat >&2"; failed = 1 }
        FNR == 1 { first = 1; last = 0 }
        /^(\/\*| \*|$)/ { next }
        $1 ~ /^(PG_(BOOL|TEXT|INT|REAL|ENUM)|NATIVE|WRAPPER|WORKER|LIBRARY|VECTOR_METHOD)$/ { next }
        $1 !~ /^(EXTENSION|TYPE|TYPE_MODULE|FUNC|FUNC_IN|FUNC_OUT|AGG|OWN_AGG|OPER|CAST)$/ &&
            $1 !~ /^(ABSENT|OPCLASS|STRATEGY|INDEX_METHOD|INDEX_CLASS)$/ {
            fail("this is not a row of any table")
            next
        }
        $1 == "EXTENSION" {
            first = $2 + 0
            last = $3 + 0
            if (first < 7000 || last > 9999) fail("the range is not within 7000 to 9999")
            for (other in firsts)
                if (first <= lasts[other] && last >= firsts[other]) fail("the range overlaps that of " other)
            firsts[FILENAME] = first
            lasts[FILENAME] = last
        }
        { oid = ($1 == "TYPE" ? $3 : $2) + 0 }
        oid < first || oid > last { fail("OID " oid " is outside the range of the extension") }
        $1 !~ /^(FUNC_|ABSENT)/ && seen[$1, oid]++ { fail("OID " oid " is used twice") }
        END { exit failed }' /dev/null $definitions
}

# Prints each control file and script as a string literal.
embed_files() {
    for folder; do
        name=${folder##*/}
        for file in "$folder/$name.control" "$folder/$name"--*; do
            [ -e "$file" ] || continue
            echo "BUNDLED_FILE(\"$name\", \"${file#"$folder/$name"}\", \"\""
            sed 's/[\\"?]/\\&/g; s/.*/"&\\n"/' "$file"
            echo ')'
        done
    done
}

echo '/* Made by tools/builtin_table.sh. */'
case $table in
extension) check_rows && rows EXTENSION | by_oid ;;
type) rows TYPE types/type/scalar/type.def | sort -s -t , -k 2,2n ;;
type_module) rows TYPE_MODULE ;;
func) rows FUNC types/func/func.def | by_oid ;;
func_in) rows FUNC_IN types/func/func_in.def ;;
func_out) rows FUNC_OUT types/func/func_out.def ;;
absent) rows ABSENT ;;
agg) rows 'AGG|OWN_AGG' types/func/aggregate/agg.def | by_oid ;;
oper) rows OPER types/func/oper.def | by_oid ;;
cast) rows CAST types/func/cast.def | sort -s -t , -k 2,2n -k 3,3n ;;
opclass)
    rows OPCLASS types/func/opclass.def
    rows STRATEGY types/func/opclass.def | by_oid
    ;;
index_method) rows INDEX_METHOD | by_oid ;;
index_class) rows INDEX_CLASS | by_oid ;;
file) embed_files "$@" ;;
library) rows LIBRARY ;;
native) rows NATIVE ;;
wrapper) rows WRAPPER ;;
worker) rows WORKER ;;
vector_method) rows VECTOR_METHOD ;;
setting)
    rows 'PG_[A-Z]+' server/session/pg_setting.def |
        awk -F '[(,]' '{ print tolower($2), $0 }' | sort -s -k 1,1 | cut -d ' ' -f 2-
    ;;
*) echo "builtin_table.sh: there is no table $table" >&2 && exit 1 ;;
esac
