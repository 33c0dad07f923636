#!/bin/sh
# The jobs of pg_cron survive pg_dump, a restart and a backup, and a standby runs them only after
# its promotion. Site 4 is the primary.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/standby.sh"
: "${OPTIMIZATIONS:=backup_round_ms=200,standby_checkpoint_ms=0}"
use_ram_disk
export NODES=1
start_cluster "$1"
start_site 4
JOBS='SELECT jobid, jobname, schedule, command, database, username, active FROM cron.job ORDER BY 1'
runs_of() { echo "FROM cron.job_run_details JOIN cron.job USING (jobid) WHERE jobname = '$1'"; }

on 4 "ALTER SYSTEM SET cron.database_name = 'cairn'"
on 4 "CREATE EXTENSION pg_cron; CREATE TABLE ticks (at timestamptz); INSERT INTO ticks VALUES (now());
    SELECT cron.schedule('tick', '1 second', 'SELECT 1'), cron.schedule('long', '1 second', 'SELECT pg_sleep(1000)'),
    cron.schedule('boot', '@reboot', 'SELECT 1')" >/dev/null
jobs=$(on 4 "$JOBS")
eventually holds 4 "SELECT count(*) = 1 $(runs_of long) AND status = 'running'"
check 'a new job does not run for an earlier start' 0 "$(on 4 "SELECT count(*) $(runs_of boot)")"

# ---- a node stops although a job is running ----
stop_node 4
start_site 4
eventually holds 4 "SELECT count(*) > 0 $(runs_of long) AND return_message = 'server restarted'"
eventually holds 4 "SELECT count(*) = 1 $(runs_of boot) AND status = 'succeeded'"

# ---- the standby ----
at 4 0 'continuous=on' backup schedule "$DIR/archive" --continuous --with-indexes --pace 100 --wait
at 1 0 'applied up to' standby follow "$DIR/archive" --wait
eventually holds 4 "SELECT count(*) = 1 $(runs_of long) AND status = 'running'"
on 4 'ALTER SYSTEM SET cron.launch_active_jobs = off'
eventually holds 4 "SELECT bool_and(timing = '' AND runid IS NULL) FROM cron.job_state"
check 'an inactive job is canceled' 1 "$(on 4 "SELECT count(*) $(runs_of long) AND return_message = 'job canceled'")"
await_applied 1 4
check 'the jobs of the standby' "$jobs" "$(on 1 "$JOBS")"
check 'the standby has started nothing' 0 "$(grep -ac 'scheduled_job\|scheduler_failed' "$DIR/nodes/n1.log")"
at 1 0 'promoted' standby promote --now
last=$(on 1 'SELECT max(runid) FROM cron.job_run_details')
on 1 'ALTER SYSTEM SET cron.launch_active_jobs = on'
eventually holds 1 "SELECT count(*) > 0 $(runs_of tick) AND status = 'succeeded' AND runid > $last"

# ---- a restore ----
start_site 5
"$BUILD/cairnctl" backup create "$DIR/backup" --url "$(node_http 1)" >"$DIR/said" 2>&1 || cat "$DIR/said"
"$BUILD/cairnctl" restore "$DIR/backup" --url "$(node_http 5)" >"$DIR/said" 2>&1 || cat "$DIR/said"
check 'the jobs of the backup' "$jobs" "$(on 5 "$JOBS")"
last=$(on 5 'SELECT max(runid) FROM cron.job_run_details')
eventually holds 5 "SELECT count(*) > 0 $(runs_of tick) AND status = 'succeeded' AND runid > $last"

# ---- pg_dump ----
on 1 'ALTER SYSTEM SET cron.launch_active_jobs = off'
pg_dump "$(node_url 1)" >"$DIR/dump.sql"
on 1 'CREATE DATABASE copy'
on 1 "ALTER SYSTEM SET cron.database_name = 'copy'"
check 'the dump loads' '' "$(sql -o /dev/null "$(node_url 1 | sed 's|/cairn$|/copy|')" -f "$DIR/dump.sql" 2>&1)"
check 'the jobs of the dump' "$jobs" "$(on 1 "$JOBS" copy)"
check 'the next ID' t "$(on 1 "SELECT cron.schedule('@daily', '') > 3" copy)"
end_rounds
