# shellcheck shell=sh
# steps.sh adds up the results of the steps of .ci/run and .ci/full. A skipped test is a failure.
export CI=true
STEPS=$(mktemp -d)
spare=
trap '[ -z "$spare" ] || kill "$spare"; rm -rf "$STEPS"' EXIT
trap 'exit 1' INT TERM
TOTAL='^[0-9][0-9]* passed, [0-9][0-9]* failed$'
passed=0
failed=0

has_stopped() { [ -n "${STOP_EARLY:-}" ] && [ "$failed" -gt 0 ]; }

# run_step COMMAND... shows and keeps the output of a command, and sets status. After a failure with
# STOP_EARLY=1, it only notes that the command was left out, and fails.
run_step() {
    if has_stopped; then
        echo "$*: left out after a failure" >>"$STEPS/summary"
        return 1
    fi

    began=$(date +%s)
    { "$@" </dev/null 2>&1; echo $? >"$STEPS/status"; } | tee "$STEPS/out" | sed -u "s|$TOTAL|Subtotal of $*: &|"
    status=$(cat "$STEPS/status")

    grep -aE '^(suite .* failed|failed: [^ ]*|(skipped|retried): .*|[0-9]+ tests were left out.*)$' "$STEPS/out" |
        sed "s|^|$*: |" >>"$STEPS/summary"
    echo "$*: exit status $status after $(($(date +%s) - began)) s" >>"$STEPS/summary"
}

# build_step COMMAND... runs a command that counts no tests.
build_step() {
    run_step "$@" || return 0
    [ "$status" -eq 0 ] || failed=$((failed + 1))
}

# test_step COMMAND... adds the command's closing line to the total. If it has no such line, or fails
# without counting a failure (a compiler error, for example), that counts as one failure.
test_step() {
    run_step "$@" || return 0
    line=$(grep -a "$TOTAL" "$STEPS/out" | tail -n 1)
    read -r ok _ bad _ <<END
${line:-0 passed, 1 failed}
END
    [ "$status" -eq 0 ] || [ "$bad" -gt 0 ] || bad=1

    passed=$((passed + ok))
    failed=$((failed + bad))
}

# spare_step COMMAND... starts a test step in the processor time that the later steps leave. Only one
# can run at a time. end_spare_step waits for it, and shows its output.
spare_step() {
    tests/when_idle.sh "$@" </dev/null >"$STEPS/spare" 2>&1 &
    spare=$! spare_command=$*
}

show_spare_step() {
    cat "$STEPS/spare"
    return "$spare_status"
}

end_spare_step() {
    echo "Waiting for $spare_command"
    ! has_stopped || kill "$spare" 2>/dev/null
    wait "$spare"
    spare_status=$? spare=
    test_step show_spare_step "$spare_command"
}

end_steps() {
    echo
    cat "$STEPS/summary"
    echo "$(grep -ac ': skipped: ' "$STEPS/summary") skipped, $(grep -ac ': retried: ' "$STEPS/summary") retried"
    echo "$passed passed, $failed failed"
    [ "$failed" -eq 0 ]
    exit
}
