#!/bin/sh
# Keeps the manual true: its links resolve (also as installed), its psql examples print what the
# pages show, its generated pages are current, and every released name still exists.
# UPDATE=1 rewrites the output of the examples and the generated pages instead of comparing them.
. "$(dirname "$0")/common.sh"
start_cluster "$1"
url=$(node_url 1)

# The anchors of a page's headings, as Markdown renderers derive them.
anchors() {
    sed -n 's/^##* //p' "$1" | tr 'A-Z ' 'a-z-' | tr -cd 'a-z0-9_\n-'
}

# dead_links PAGE...: prints each link whose file or heading does not exist.
dead_links() {
    for page in "$@"; do
        grep -o '\]([^) ]*)' "$page" | sed 's/^](//; s/)$//' | grep -v '://' | while read -r link; do
            file=${link%%#*}
            target=$(dirname "$page")/${file:-${page##*/}}
            if [ ! -e "$target" ]; then
                echo "$page: $link"
            elif [ "$file" != "$link" ] && ! anchors "$target" | grep -qxF -e "${link#*#}"; then
                echo "$page: $link"
            fi
        done
    done
}

# Prints the page with the output of its psql blocks replaced by what the statements print now.
run_examples() {
    sql "$url" -c 'SET client_min_messages = error' -c 'DROP DATABASE IF EXISTS example' \
        -c 'CREATE DATABASE example'
    in_block=
    while IFS= read -r line; do
        case $in_block$line in
        '```psql') in_block=+ ;;
        '+```') in_block= ;;
        '+cairn=> '*)
            printf '%s\n' "$line"
            psql -X "${url%/*}/example" -c "${line#cairn=> }" </dev/null 2>&1 | sed 's/ *$//; /^$/d'
            continue
            ;;
        *) [ -z "$in_block" ] || continue ;;
        esac
        printf '%s\n' "$line"
    done <"$1"
}

commands_page() {
    printf '# Commands\n\nThis page is generated from the `--help` of each program.\n'
    for command in cairnd cairnctl "cairnctl backup" "cairnctl check" "cairnctl user" cairnsql; do
        printf '\n## %s\n\n```\n' "$command"
        # shellcheck disable=SC2086 # The subcommand is a separate argument.
        "$BUILD"/$command --help
        printf '```\n'
    done
}

metrics_page() {
    printf '# Metrics\n\nEach node serves these metrics at `/metrics`. This page is generated from that output.\n'
    printf 'A secure node also has the gauge `cairn_certificate_left_seconds`.\n'
    printf '\n| Metric | Type | Description |\n|---|---|---|\n'
    curl -s --noproxy '*' "http://$(node_http 1)/metrics" | awk '
        $2 == "HELP" { help = $0; sub(/^# HELP [^ ]* /, "", help) }
        $2 == "TYPE" && $3 != "cairn_certificate_left_seconds" { print "| `" $3 "` | " $4 " | " help " |" }' |
        LC_ALL=C sort
}

# compare PAGE COMMAND...: the page must be what the command prints.
compare() {
    current=$1
    shift
    "$@" >"$DIR/page"
    [ -z "${UPDATE:-}" ] || cp "$DIR/page" "$current"
    check "$current is current (UPDATE=1 rewrites it)" "" "$(diff "$current" "$DIR/page")"
}

# The names that programs and scripts can depend on, one on each line.
public_names() {
    commands_page | grep -o -e '--[a-z][a-z-]*' | sed 's/^/flag /'
    metrics_page | sed -n 's/^| `\([a-z_]*\)`.*/metric \1/p'
    sql "$url" -c "SELECT 'setting ' || name FROM pg_settings" \
        -c "SELECT 'function ' || proname FROM pg_proc WHERE proname LIKE 'cairn\\_%'"
}

wait_healthy
compare docs/reference/commands.md commands_page
compare docs/reference/metrics.md metrics_page
compare docs/reference/settings.md sql "$url" -f tests/sql/settings_page.sql
grep -rlx '```psql' README.md docs >"$DIR/pages"
while read -r page; do
    compare "$page" run_examples "$page"
done <"$DIR/pages"

public_names | LC_ALL=C sort -u >"$DIR/names"
check "no released name is gone" "" "$(LC_ALL=C comm -23 tests/cluster/released_names.txt "$DIR/names")"

# shellcheck disable=SC2046 # The paths contain no spaces.
check "all links resolve" "" "$(dead_links $(find . -name '*.md' ! -path './build/*' ! -path './tests/tidy/bad/*'))"
make -s install-docs DESTDIR="$DIR/installed"
# shellcheck disable=SC2046
check "all links resolve as installed" "" "$(dead_links $(find "$DIR/installed" -name '*.md'))"
end_rounds
