# judge.awk prints the figures of a record that run.sh wrote, and fails if one misses its target.
function judge(is_met, text) {
    printf "%-7s%s\n", is_met ? "ok" : "FAILED", text
    if (is_met) passed++; else failed++
}
# A figure that depends on the machine's speed is not judged in the short form.
function judge_timed(is_met, text) {
    if (counts_only) print "       " text; else judge(is_met, text)
}
function judge_count(what, found, low, high) {
    judge(has_final && found >= low && found <= high,
          sprintf("%s: %d (the acknowledged writes allow %d to %d)", what, found, low, high))
}
function throughput(from, to,    time, sum, count) {
    for (time in rate) if (time + 0 > from && time + 0 <= to) { sum += rate[time]; count++ }
    return count ? sum / count : 0
}
function cpu_per_transaction(from, to,    time, sum) {
    for (time in cpu) if (time + 0 > from && time + 0 <= to) sum += cpu[time]
    return sum / (throughput(from, to) * (to - from) + 1)
}

$1 == "event" && $3 == "work" { if ($4 == "begins") began = $2; else ended = $2 }
$1 == "event" && $3 ~ /^(stop|kill|healthy)$/ { is_restarting = $3 != "healthy" }
$1 == "event" && $3 == "lost" { lost++ }
$1 == "sample" { rate[$2] = $3; if ($6 > slowest) slowest = $6 }
$1 == "node" { if ($5 > peak) peak = $5; if (!ended || $2 <= ended + settle) disk[$3] = $6 }
$1 == "node" { cpu[$2] += $7 >= cpu_before[$3] ? $7 - cpu_before[$3] : $7; cpu_before[$3] = $7 + 0 }
$1 == "report" { reports++; wrong_totals += $3 != "0" }
$1 == "digest" { digest[++digests] = $2 }
$1 == "check" { check = $2 }
$1 == "final" { has_final = NF == 5; balance = $2; final_orders = $3; hot = $4; counters = $5 }
$1 == "total" {
    rows[$2] = $4; unknown[$2] = $5; kinds++; idle_kinds += !$3
    printf "       %-9s%9d transactions, mean %.1f ms\n", $2, $3, $6
}
# A restart closes connections, and a change of leader can abort a transaction or hide its outcome.
$1 == "error" {
    if (is_restarting && $4 ~ /^(08006|57P0[13]|4000[13])$/) { interrupted++; next }
    if ($4 ~ /^4000[13]$/) aborted++; else refused++
    if (shown[$4]++ < 3) print "       " $0
}

END {
    printf "       %d transactions were interrupted by restarts; the slowest took %.1f s\n", interrupted, slowest / 1000
    judge(kinds && !idle_kinds, "every kind of transaction ran")
    judge(!lost, sprintf("nodes that were killed or ended by themselves: %d (peak memory %d MB)", lost, peak))
    judge(!refused, "refused statements: " refused + 0)
    judge_timed(!aborted, "transactions aborted outside restarts: " aborted + 0)
    judge(check == "0", "exit status of cairnctl check: " check)
    judge(reports && !wrong_totals && balance == "0", "the total balance is right in " reports + 0 " reports and at the end")
    judge(digests == 2 && digest[1] == digest[2], "the held snapshot reads the same data twice")
    expected = orders + rows["insert"] - rows["delete"]
    judge_count("orders", final_orders, expected - unknown["delete"], expected + unknown["insert"])
    judge_count("hot row", hot, rows["hot"], rows["hot"] + unknown["hot"])
    judge_count("document counters", counters, rows["counter"], rows["counter"] + unknown["counter"])

    window = (ended - began) * 10 / 45
    first = throughput(began, began + window); last = throughput(ended - window, ended)
    judge_timed(first && last >= 0.9 * first,
                sprintf("throughput: %d a second in the first %d s and %d in the last, ratio %.2f (at least 0.9)",
                        first, window, last, first ? last / first : 0))
    printf "       CPU time of all nodes for each transaction: %.2f ms at first, %.2f ms at last\n",
           cpu_per_transaction(began, began + window), cpu_per_transaction(ended - window, ended)
    live = (final_orders * order_bytes + orders * other_bytes) / 2 ^ 20
    for (node in disk) if (disk[node] > largest) largest = disk[node]
    judge_timed(largest <= 1.3 * live,
                sprintf("largest store %d s later: %d MB for %d MB of live data, ratio %.2f (at most 1.3)",
                        settle, largest, live, largest / live))
    printf "%d passed, %d failed\n", passed, failed
    exit failed > 0
}
