# shellcheck shell=sh
# jobs.sh interrupts jobs and counts their work. Source it after common.sh.
#
# A session with debug_job_hold_percent = N holds its job at N percent of the work, until the job is
# interrupted. OPTIMIZATIONS=job_checkpoint_ms=1 makes a small job save checkpoints.
#
#   job_start N SQL [PERCENT]   runs SQL detached through node N, holds its job, and sets JOB
#   job_await_held              waits until a job is held, and sets JOB to its ID
#   job_await_state ID STATE    waits for the state, and ends the script if the job ends otherwise
#   job_field ID EXPRESSION     prints an expression over the job's row of cairn_jobs
#   job_kill_runner ID          kills the node that runs the job, and sets JOB_NODE to it
#   job_restart_all             kills all nodes, and starts them again
#   job_repeated_work ID        prints the work that was done again after interruptions
#   job_sql SQL                 runs SQL through the first node that accepts a connection
job_sql() {
    for job_node in $(seq "${NODES:-3}"); do
        sql "$(node_url "$job_node")" -c "$1" 2>"$DIR/job.err" && return
        [ $? -eq 2 ] || break
    done
    cat "$DIR/job.err" >&2
    return 1
}
job_field() { job_sql "SELECT $2 FROM cairn_jobs WHERE id = $1"; }
job_repeated_work() { job_field "$1" work_repeated; }

job_find_held() {
    JOB=$(job_sql "SELECT max(id) FROM cairn_jobs WHERE phase LIKE 'held by %'") && [ -n "$JOB" ]
}
job_await_held() { eventually job_find_held; }
job_start() {
    sql "$(node_url "$1")" -c 'SET detach_jobs = on' -c "SET debug_job_hold_percent = ${3:-50}" -c "$2" \
        >"$DIR/job.out" 2>&1 || { cat "$DIR/job.out" && exit 1; }
    job_await_held
}

job_has_reached() { [ "$(job_field "$1" "state = '$2' OR finished IS NOT NULL")" = t ]; }
job_await_state() {
    eventually job_has_reached "$1" "$2"
    [ "$(job_field "$1" state)" != "$2" ] || return 0
    check "the state of job $1" "$2" "$(job_field "$1" 'state, error')"
    end_rounds
}

job_kill_node() {
    kill_node "$1"
    stop_node "$1" 2>/dev/null # This waits until its ports are closed.
}
job_kill_runner() {
    JOB_NODE=$(job_field "$1" node_id)
    job_kill_node "$JOB_NODE"
}
job_restart_all() {
    for job_node in $(seq "${NODES:-3}"); do kill_node "$job_node"; done
    for job_node in $(seq "${NODES:-3}"); do stop_node "$job_node" 2>/dev/null; done
    for job_node in $(seq "${NODES:-3}"); do start_node "$job_node" "$@"; done
    eventually status status
}
