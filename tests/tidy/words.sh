#!/bin/sh
# words.sh rejects retired words in the manual, the READMEs and the comments of C sources.
#
# The list holds private words that have a standard term (see the glossary), and words that treat
# software as a person. Files in older.txt are exempt, and so are identifiers and quoted text,
# because released names and older code still use some of these words.
set -u
WORDS='steward|roster|lull|annex|heirs?|upkeep|mended|anew|nobody|somebody|its kin|gives? way|lies in'

find README.md CHANGELOG.md CONTRIBUTING.md docs base client deploy executor extensions parser planner raft server \
    storage tests tools types \( -name '*.c' -o -name '*.h' -o -name '*.md' \) \
    ! -path 'tests/tidy/bad/*' ! -name glossary.md | LC_ALL=C sort |
    grep -vxFf tests/tidy/older.txt |
    xargs awk -v words="$WORDS" '
        FNR == 1 { in_comment = in_example = 0 }
        FILENAME ~ /\.md$/ {
            if (/^```/) in_example = !in_example
            text = in_example || /^    / ? "" : $0
        }
        FILENAME !~ /\.md$/ {
            text = ""
            if (in_comment) text = $0
            else if (start = index($0, "/* ")) text = substr($0, start)
            in_comment = text != "" && !index(text, "*/")
            sub(/\*\/.*/, "", text)
        }
        {
            gsub(/`[^`]*`|"[^"]*"|\]\([^)]*\)/, "", text)
            if (match(tolower(" " text " "), "[^a-z_.>](" words ")[^a-z_]")) {
                print FILENAME ":" FNR ": retired word: " substr(text, RSTART, RLENGTH - 2)
                found = 1
            }
        }
        END { exit found }'
