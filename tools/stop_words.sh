#!/bin/sh
# stop_words.sh: prints the stop words of text search as C arrays (types/search/dictionary.c includes them).
#
# The lists are the Snowball project's (BSD licence), as Debian's liblingua-stopwords-perl has them.
# The words named here are those in which PostgreSQL 15's answers differ from them.
set -eu
lists=${1:-/usr/share/perl5/Lingua/StopWords}
export LC_ALL=C

# list LANGUAGE FILE "words too many" "words that lack"
list() {
    test -r "$lists/$2.pm" || { echo "no $lists/$2.pm: run deploy/deps.sh build" >&2; exit 1; }
    echo "static const char *const stop_words_$1[] = {"
    { sed -n '/return qw(/,/);/p' "$lists/$2.pm" | sed 's/return qw(//; s/);//'; echo "${4:-}"; } |
        tr -s ' ' '\n' | sort -u |
        awk -v not=" ${3:-} " 'NF && !index($0, "\047") && !index(not, " " $0 " ") { print "    \"" $0 "\"," }'
    echo "};"
}

list danish DA
list dutch NL
list english EN "cannot could ought would" "can don just now s t will"
list finnish FI
list french FR
list german DE
list hungarian HU
list italian IT
list norwegian NO
list portuguese PT
list russian RU "говорил жизнь кажется сегодня сказал сказала сказать человек"
list spanish ES "sido siendo vosotras vosotros" \
    "sentid sentida sentidas sentido sentidos siente sintiendo vosostras vosostros"
list swedish SV
