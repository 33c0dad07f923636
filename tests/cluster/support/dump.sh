# shellcheck shell=sh
# dump.sh compares the output of pg_dump and pg_dumpall.

# canonical_dump filters a dump so that the order of objects and of rows does not matter. Each object
# becomes one line, and each row gets the name of its table, so nothing can move to another object
# unnoticed. A dump that did not complete gets a line that no other dump has.
canonical_dump() {
    LC_ALL=C awk -v unique="$(date +%s%N)" '
        function end_object() {
            if (object != "")
                print database ":" object
            object = ""
        }
        table != "" { if ($0 == "\\.") table = ""; else print database ": " table " " $0; next }
        /^-- PostgreSQL database (cluster )?dump$/ { started++ }
        /^-- PostgreSQL database (cluster )?dump complete$/ { completed++; end_object() }
        /^-- (Data for )?Name: / { end_object() }
        /^\\connect / { end_object(); database = $0 }
        /^COPY .* FROM stdin;$/ { table = $0 }
        /^(--)?$|^-- Dumped |^\\(un)?restrict / { next }
        { object = object " " $0 }
        END {
            end_object()
            if (!started || started != completed)
                print "The dump " unique " is incomplete."
        }' | LC_ALL=C sort
}

# dump_difference PRIMARY STANDBY prints how two canonical dumps differ. An archive may have the ceiling
# of a sequence instead of its value, so an ascending sequence may be ahead on the standby.
dump_difference() {
    LC_ALL=C awk '
        { position = 0 }
        /pg_catalog\.setval\(/ && match($0, /, -?[0-9]+, (true|false)\);$/) {
            position = substr($0, RSTART + 2) + ($0 ~ /true\);$/)
            $0 = substr($0, 1, RSTART)
        }
        FILENAME == ARGV[1] { surplus[$0]++; wanted[$0] = position; next }
        { surplus[$0]-- }
        position < wanted[$0] { print "behind: " $0 }
        END { for (line in surplus) if (surplus[line]) print (surplus[line] > 0 ? "< " : "> ") line }' "$1" "$2" 2>&1
}
