#!/bin/sh
# size.sh compares the size of the product with the ceilings in size.txt, and fails if a figure is
# above its ceiling or more than 2 % below it. UPDATE=1 writes the present figures, rounded up.
# A commit that raises a ceiling says why. Comments and blank lines do not count.
set -u
export LC_ALL=C
TABLE=tests/tidy/size.txt

list_sources() { find "$@" -type f \( -name '*.[chy]' -o -name '*.def' -o -name '*.proto' -o -name '*.ts' -o -name '*.tsx' \); }

count_code_lines() {
    list_sources "$1" | xargs cat | awk '
        in_comment { if (!sub(/^([^*]|\*+[^*\/])*\*+\//, "")) next; in_comment = 0 }
        /\/[*\/]/ {
            gsub(/"([^"\\]|\\.)*"/, "s")
            gsub(/\/\*([^*]|\*+[^*\/])*\*+\//, "")
            sub(/^ *\/\/.*/, "")
            in_comment = sub(/\/\*.*/, "")
        }
        /[^ \t]/ { n++ }
        END { print n + 0 }'
}

# Each optional path in a protocol multiplies the states that its tests must cover.
count_protocol_paths() {
    list_sources raft base/rpc storage/txn storage/tablet storage/placement |
        xargs grep -ohE 'OPTIMIZATION[A-Z_]*\([a-z_0-9]+' | sed 's/.*(\(.*\)/PATH(\1,/' | sort -u |
        grep -cFf - base/config/optimization.def
}

# Prints the name, the value and the step to which its ceiling is rounded.
measure() {
    for folder in base client executor extensions parser planner raft server storage types; do
        echo "lines:$folder $(count_code_lines $folder) 50"
    done
    echo "protocol-paths $(count_protocol_paths) 1"
    echo "manual-words $(find docs -name '*.md' -exec cat {} + | wc -w) 100"
}

if [ -n "${UPDATE:-}" ]; then
    measure | awk '{ print $1, int(($2 + $3 - 1) / $3) * $3 }' >"$TABLE"
fi

measure | awk -v table="$TABLE" '
    FILENAME == table { ceiling[$1] = $2; next }
    $2 > ceiling[$1] { problem = "above" }
    $2 + $3 <= ceiling[$1] * 0.98 { problem = "far below" }
    problem {
        printf "%s: %s is %d, %s its ceiling of %d.\n", table, $1, $2, problem, ceiling[$1]
        print "    If that is intended, run \"UPDATE=1 tests/tidy/size.sh\", and say why in the commit."
    }
    { failed += problem != ""; problem = "" }
    END { printf "%d passed, %d failed\n", FNR - failed, failed; exit failed > 0 }' "$TABLE" -
