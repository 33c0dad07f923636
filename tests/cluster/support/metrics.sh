# shellcheck shell=sh
# metrics.sh reads the metrics of a node. Source it after common.sh.

# metric_sum N PREFIX prints the sum of node N's samples whose names start with cairn_PREFIX. It prints
# nothing if there is no such sample, so that a missing metric does not pass for zero.
metric_sum() {
    curl -s --noproxy '*' "http://$(node_http "$1")/metrics" |
        awk -v prefix="cairn_$2" 'index($1, prefix) == 1 { sum += $2; found = 1 }
            END { if (found) printf "%.0f\n", sum }'
}
