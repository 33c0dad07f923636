# shellcheck shell=sh
# engine.sh runs an SQL script on any supported engine, times it and saves the results. Source it
# after lib.sh.
#
# ENGINE is psql (HOST, PORT, DBUSER, DB), duckdb or sqlite (DB_FILE). A script consists of
# sections:
#
#   --: NAME description           starts a section, whose time is measured at the client
#   --: -                          starts a section that is not measured
#   --: load TABLE csv|tbl FILE    loads a file; allowed on its own line in any section
#
# The whole script runs on one connection.

ENGINE=${ENGINE:-psql}

# The arguments are the engine's commands to print a section name and to load the two file formats.
_translate() {
    awk -v say="$1" -v csv="$2" -v tbl="$3" '
        $1 == "--:" && $2 == "load" {
            file = $0; sub(/^--: load [^ ]+ [^ ]+ /, "", file)
            line = $4 == "csv" ? csv : tbl
            sub(/TABLE/, $3, line); sub(/FILE/, file, line); print line; next
        }
        $1 == "--:" { print say " @@ " $2; next }
        { print }'
}

# Runs the script on stdin. Prints "@@ NAME", the rows, "Time: N ms" and any errors.
play() {
    case $ENGINE in
    psql)
        { printf '%s\n' '\timing on'; _translate '\\echo' "\\\\copy TABLE from 'FILE' csv" \
            "\\\\copy TABLE from 'FILE' (delimiter '|')"; } | run_psql -v ON_ERROR_STOP=0 ;;
    duckdb)
        _translate '--:' "copy TABLE from 'FILE' (header false);" \
            "copy TABLE from 'FILE' (delimiter '|', header false, quote '', auto_detect false);" |
            node "$HERE/duckdb.mjs" "$DB_FILE" "$(nproc)" ;;
    sqlite)
        { printf '%s\n' 'pragma case_sensitive_like = on; pragma cache_size = -1000000;' '.timer on'
            _translate .print ".import --csv 'FILE' TABLE" ".import 'FILE' TABLE"; } |
            timeout "${SQLITE_SECONDS:-60}" stdbuf -oL sqlite3 "$DB_FILE" |
            awk '/^Run Time: real/ { $0 = "Time: " $4 * 1000 " ms" } { print; fflush() }' ;;
    esac 2>&1
}

_repeat() { # COUNT
    awk -v n="$1" '
        function put() { for (i = 0; i < (once ? 1 : n); i++) printf "%s", text; text = "" }
        $1 == "--:" && $2 != "load" { put(); once = $2 == "-" }
        { text = text $0 "\n" }
        END { put() }'
}

# measure TAGS REPS ANSWERS times the script on stdin. Each section runs once as a warm-up and then
# REPS times. If REPS is 0, it runs once and is timed. Its rows are written to ANSWERS/NAME.out. The
# function fails if a statement fails, but a timeout only omits the measurement.
measure() {
    mkdir -p "$3"
    wait_quiet
    cpu_begin
    _repeat $(($2 + 1)) | play >"$3/played"
    cpu_end
    awk -v tags="$1 target=$TARGET" -v reps="$2" -v dir="$3" -v foreign="$FOREIGN" '
        function end_section() {
            if (name != "" && name != "-" && timed && !failed && (seen[name] > 1 || !reps))
                printf "FIG %s case=%s metric=seconds value=%.6f unit=s rep=%d foreign=%s\n", tags, name,
                    ms / 1000, seen[name] - (reps > 0), foreign
            if (file != "") close(file)
            if ((failed || !timed) && file != "") system("rm -f \"" file "\"")
            ms = timed = failed = 0; file = ""
        }
        $1 == "@@" {
            end_section(); name = $2; seen[name]++
            if (name != "-") { file = dir "/" name ".out"; printf "" > file }
            next
        }
        /^Time: / { ms += $2; timed = 1; next }
        /^(psql:.*)?(ERROR|FATAL|error):|^(Parse|Runtime) error|^Error/ {
            if (seen[name] == 1 || name == "-") print tags " " name ": " $0 > "/dev/stderr"
            failed = 1; bad += !/due to statement timeout/; next
        }
        file != "" && !/^(psql:.*)?NOTICE:/ { print > file }
        END { end_section(); exit bad > 0 || !NR }' "$3/played"
}

# Normalizes a result, because other engines pad text and round averages differently.
_alike() {
    awk -F '|' 'FILENAME == ARGV[1] { want[FNR] = $0; n = FNR; next }
        {
            m = FNR
            if (split(want[FNR], w, "|") != NF) exit 1
            for (i = 1; i <= NF; i++) {
                sub(/ +$/, "", w[i]); sub(/ +$/, "", $i)
                d = w[i] - $i
                if (w[i] != $i && !(w[i] ~ /^-?[0-9]*\.[0-9]+$/ && d * d <= 1e-18 * w[i] * w[i])) exit 1
            }
        }
        END { if (m != n) exit 1 }' "$1" "$2"
}

# compare_answers DIR DIR cmp|alike compares every result that exists in both directories. The row
# order may differ, because ORDER BY can have ties.
compare_answers() {
    _same="cmp -s" _bad=0 _n=0
    [ "$3" = alike ] && _same=_alike
    for _a in "$1"/*.out; do
        _b=$2/${_a##*/}
        [ -f "$_a" ] && [ -f "$_b" ] || continue
        _n=$((_n + 1))
        $_same "$_a" "$_b" && continue
        sort "$_a" >"$1/sorted"
        sort "$_b" >"$2/sorted"
        $_same "$1/sorted" "$2/sorted" && continue
        echo "DIFFERENT: $_a $_b"
        diff "$1/sorted" "$2/sorted" | head -6
        _bad=$((_bad + 1))
    done
    echo "answers: $((_n - _bad)) of $_n the same in ${1##*/} and ${2##*/}"
    [ "$_bad" = 0 ] && [ "$_n" -gt 0 ]
}

# Copies the measurements on stdin to stdout, and adds summary figures of the cases' medians.
summarize() { # tags
    awk -v tags="$1 target=$TARGET" '
        { print }
        {
            for (i = 2; i <= NF; i++) { split($i, kv, "="); f[kv[1]] = kv[2] }
            c = f["case"]; k = ++n[c]
            for (; k > 1 && v[c, k - 1] > f["value"] + 0; k--) v[c, k] = v[c, k - 1]
            v[c, k] = f["value"] + 0
        }
        END {
            for (c in n) {
                m = (v[c, int((n[c] + 1) / 2)] + v[c, int(n[c] / 2) + 1]) / 2
                cases++; sum += m; logs += log(m > 0.00005 ? m : 0.00005)
            }
            if (!cases) exit
            printf "FIG %s case=all_%d metric=geomean value=%.6f unit=s rep=1\n", tags, cases, exp(logs / cases)
            printf "FIG %s case=all_%d metric=total value=%.6f unit=s rep=1\n", tags, cases, sum
        }'
}

# Runs `measure` and summarizes its measurements.
measure_all() {
    mkdir -p "$3"
    measure "$@" >"$3/figures"
    _status=$?
    summarize "$1" <"$3/figures"
    return $_status
}
