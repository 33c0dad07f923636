#!/bin/sh
# run_all.sh RUNS FUZZER... runs each fuzzer on RUNS inputs, and ends with "N passed, N failed".
# SEED is the seed of the first input.
runs=$1
shift
passed=0
failed=0
for f; do
    cases=
    # fuzz_sql mutates the statements of the parser's test cases.
    [ "${f##*/}" = fuzz_sql ] && cases=tests/golden/parser/*.txt
    # shellcheck disable=SC2086
    if "$f" --seed "${SEED:-1}" --runs "$runs" $cases; then
        passed=$((passed + 1))
    else
        failed=$((failed + 1))
        echo "FAILED: $f (the seed it names last, or one of the 10,000 after it)"
    fi
done
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
