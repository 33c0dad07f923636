#!/bin/sh
# Keeps the manual true: its links resolve (also as installed), its psql examples print what the
# pages show, its generated pages are current, and every released name still exists.
# UPDATE=1 rewrites the output of the examples and the generated pages instead of comparing them.
. "$(dirname "$0")/../support/common.sh"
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
    printf '`cairnctl COMMAND --help` explains a command with its options and an example, and `cairnctl help --all` explains all of them.\n'
    for command in cairnd cairnctl cairnsql; do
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

# Prints the name, severities and description of each documented log event, separated by "|".
documented_events() {
    sed -n 's/^LOG_EVENT(\([a-z_]*\), "\([^"]*\)", "\(.*\)")$/\1|\2|\3/p' base/runtime/log_event.def
}

log_events_page() {
    printf '# Log events\n\nEach line of the [server log](../operate/monitoring.md#the-server-log) names one of these events in its field `event`.\n'
    printf 'This page is generated from the source.\n'
    printf '\n| Event | Severity | Meaning |\n|---|---|---|\n'
    documented_events | awk -F '|' '{ print "| `" $1 "` | " $2 " | " $3 " |" }'
}

product_sources() {
    find base client executor extensions parser planner raft server storage types -name '*.c' -exec cat {} +
}

# Prints "EVENT SEVERITY" for each call of log_event. Both appear before the first field of the
# call, and either can be a conditional expression with several values.
logged_events() {
    product_sources | awk '
        /(^|[^a-z_])log_(long_)?event\(/ { call = " " }
        call != "" { call = call $0 }
        call ~ /LOG_[A-Z0-9]*\(/ {
            sub(/LOG_[A-Z0-9]*\(.*/, "", call)
            n = split(call, parts, "\"")
            for (i = 2; i <= n; i += 2) {
                if (call ~ /LOG_DEBUG/) print parts[i], "debug"
                if (call ~ /LOG_INFO/) print parts[i], "info"
                if (call ~ /LOG_WARN/) print parts[i], "warning"
                if (call ~ /LOG_ERROR/) print parts[i], "error"
                if (call !~ /LOG_(DEBUG|INFO|WARN|ERROR)/) print parts[i], "unknown"
            }
            call = ""
        }' | LC_ALL=C sort -u
}

# keys_of NAME COMMAND...: prints the keys of the JSON that the command prints.
keys_of() {
    output=$1
    shift
    "$@" 2>/dev/null | grep -o '"[a-z_0-9]*": *' | sed "s|^\"\\(.*\\)\".*|json $output \\1|"
}

# The JSON keys of each command and HTTP route on a healthy cluster.
json_keys() {
    sql "$url" -c 'CREATE TABLE frozen (id int PRIMARY KEY)' -c 'INSERT INTO frozen VALUES (1)'
    keys_of /status curl -s --noproxy '*' "http://$(node_http 1)/status"
    keys_of status status status --json
    keys_of tablet-ls status tablet ls frozen --json
    keys_of error status node drain 9 --json
    keys_of node-drain status node drain 1 --dry-run --json
    keys_of rebalance-plan status rebalance plan --json
    keys_of upgrade-check status upgrade check --json
    keys_of encryption-status status encryption status --json
    keys_of cost-model-show status cost-model show 1 --json
    for subcommand in create ls verify; do
        keys_of "backup-$subcommand" status backup "$subcommand" "$DIR/backup" --json
    done
    keys_of restore status restore "$DIR/backup" --table frozen --as thawed --json
}

# These names are read from the sources, because many of them appear only after a failure, on a
# secure node, or in a plan that depends on the data.
names_in_sources() {
    logged_events | sed 's/^\([^ ]*\).*/event \1/'
    product_sources | grep -o '\\"[a-z_0-9]*\\":' | sed 's/^..\(.*\)...$/key \1/'
    sed -n 's|^ *{"\(/[^"]*\)", .*|route \1|p' server/http/*.c
    # A plan node's name is the start of a string, up to a relation or a number. Join types are separate.
    cat planner/opt/emit/*.c | grep -o '" \{0,1\}[A-Z][A-Za-z%: -]*"' | grep '[a-z]' |
        sed 's/" *//g; s/%[a-z]//g; s/ using .*//; s/ on .*//; s/:.*//; s/  */ /g; s/^/plan /'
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
    { commands_page && "$BUILD/cairnctl" help --all; } | grep -o -e '--[a-z][a-z-]*' | sed 's/^/flag /'
    metrics_page | sed -n 's/^| `\([a-z_]*\)`.*/metric \1/p'
    sql "$url" -c "SELECT 'setting ' || name FROM pg_settings" \
        -c "SELECT 'function ' || proname FROM pg_proc WHERE proname LIKE 'cairn\\_%'"
    json_keys
    names_in_sources
}

wait_healthy
level=$(status upgrade check | sed -n 's/^the cluster has level \([0-9]*\);.*/\1/p')
check "the release is named after its cluster version" "15.6 (Cairn 0.$level)" \
    "$(sql "$url" -c 'SHOW server_version')"
check "the chart is current (make chart-version rewrites it)" "1.$level.0 0.$level" \
    "$(sed -n 's/^version: //p; s/^appVersion: //p' deploy/helm/cairn/Chart.yaml | xargs)"
compare docs/reference/commands.md commands_page
compare docs/reference/metrics.md metrics_page
compare docs/reference/log-events.md log_events_page
compare docs/speed.svg awk -f tests/bench/readme_chart.awk docs/internals/benchmarks.md
logged_events >"$DIR/logged"
documented_events | awk -F '|' '{ n = split($2, of, ", "); for (i = 1; i <= n; i++) print $1, of[i] }' |
    LC_ALL=C sort >"$DIR/documented"
check "every logged event is in log_event.def, with its severity" "" \
    "$(LC_ALL=C comm -23 "$DIR/logged" "$DIR/documented")"
check "every event in log_event.def is logged" "" \
    "$(cut -d ' ' -f 1 "$DIR/documented" | while read -r event; do
        grep -q "^$event " "$DIR/logged" || echo "$event"
    done)"
compare docs/reference/settings.md sql "$url" -f tests/sql/settings_page.sql
grep -rlx '```psql' README.md docs >"$DIR/pages"
while read -r page; do
    compare "$page" run_examples "$page"
done <"$DIR/pages"

public_names | LC_ALL=C sort -u >"$DIR/names"
check "no released name is gone" "" "$(LC_ALL=C comm -23 tests/cluster/deploy/released_names.txt "$DIR/names")"

unlisted_pages() {
    for page in $(cd docs && find . -name '*.md' ! -path ./README.md | cut -c 3-); do
        grep -qF "]($page)" docs/README.md || echo "$page"
    done
}
check "the index lists every page" "" "$(unlisted_pages)"
# shellcheck disable=SC2046 # The paths contain no spaces.
check "all links resolve" "" "$(dead_links $(find . -name '*.md' ! -path './build/*' ! -path './tests/tidy/bad/*'))"
make -s install-docs DESTDIR="$DIR/installed"
# shellcheck disable=SC2046
check "all links resolve as installed" "" "$(dead_links $(find "$DIR/installed" -name '*.md'))"
end_rounds
