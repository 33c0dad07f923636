#!/bin/sh
# report.sh compares a server's measurements with those of other systems from the same benchmark
# run.
#
#   report.sh -t cairn -p "pg pg-sync" [-s CHART.svg] FIGURES...
#
# For each workload, it prints the server's median, each peer's median and the ratio server / peer.
# The server is faster if a ratio of times is below 1 or a ratio of rates is above 1. A "!" marks a
# measurement during which other processes used more than 10% of the CPU. Absolute values depend on
# the machine, so quote only the ratios.
set -eu
T=cairn PEERS=pg CHART=
while getopts t:p:s: o; do case $o in
    t) T=$OPTARG ;; p) PEERS=$OPTARG ;; s) CHART=$OPTARG ;; *) sed -n '2,10p' "$0"; exit 2 ;;
esac; done
shift $((OPTIND - 1))
[ $# -gt 0 ] || { sed -n '2,10p' "$0"; exit 2; }
MACHINE="$(nproc) x $(awk -F ': ' '/model name/ { print $2; exit }' /proc/cpuinfo)"
MACHINE="$MACHINE, $(awk '/^MemTotal/ { printf "%.0f GB", $2 / 1e6 }' /proc/meminfo), $(uname -sr)"
FACTORS=$(mktemp)
trap 'rm -f "$FACTORS"' EXIT
echo "machine: $MACHINE"
cat "$@" | awk -v server="$T" -v peers="$PEERS" -v factors="$FACTORS" '
function median(list, n,    a, i, j, t) {
    split(list, a, " ")
    for (i = 2; i <= n; i++)
        for (j = i; j > 1 && a[j - 1] + 0 > a[j] + 0; j--) { t = a[j]; a[j] = a[j - 1]; a[j - 1] = t }
    return n % 2 ? a[(n + 1) / 2] : (a[n / 2] + a[n / 2 + 1]) / 2
}
$1 == "FIG" {
    key = ""; target = value = unit = ""; foreign = 0
    for (i = 2; i <= NF; i++) {
        split($i, kv, "=")
        if (kv[1] == "target") target = kv[2]
        else if (kv[1] == "value") value = kv[2]
        else if (kv[1] == "unit") unit = kv[2]
        else if (kv[1] == "foreign") foreign = kv[2]
        else if (kv[1] != "rep" && kv[1] != "bench" && kv[1] != "own") key = key " " kv[2]
        else if (kv[1] == "bench") key = kv[2] key
    }
    if (!(key in seen)) { seen[key] = unit; order[++keys] = key }
    values[key, target] = values[key, target] " " value
    counts[key, target]++
    if (foreign > 10) shaky[key, target] = "!"
}
END {
    np = split(peers, peer, " ")
    printf "%-52s %12s", "figure", server
    for (p = 1; p <= np; p++) printf " %12s %7s", peer[p], "ratio"
    printf "  unit\n"
    for (k = 1; k <= keys; k++) {
        key = order[k]
        if (!((key, server) in counts)) continue
        m = median(values[key, server], counts[key, server])
        printf "%-52s %11.6g%1s", key, m, shaky[key, server]
        for (p = 1; p <= np; p++) {
            if (!((key, peer[p]) in counts)) { printf " %12s %7s", "-", "-"; continue }
            q = median(values[key, peer[p]], counts[key, peer[p]])
            printf " %11.6g%1s %7s", q, shaky[key, peer[p]], q ? sprintf("%.2f", m / q) : "-"
            if (m > 0 && q > 0 && key !~ / (p50|p95|max)$/)
                printf "%s\t%s\t%f\n", key, peer[p], (seen[key] == "tps" ? m / q : q / m) > factors
        }
        printf "  %s\n", seen[key]
    }
}'
[ -z "$CHART" ] || awk -v server="$T" -v machine="$MACHINE" -f "$(dirname "$0")/chart.awk" "$FACTORS" >"$CHART"
