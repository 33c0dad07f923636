#!/bin/sh
# The jobs of pg_cron run as their owners, one run at a time, and continue after the loss of a node.
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/standby.sh"
use_ram_disk
start_cluster "$1"
NODE=1
# The scheduler is the victim of a deadlock, however late its timers fire.
export PGOPTIONS='-c deadlock_timeout=5min'
# An election can abort a transaction, which then has had no effect.
ask() { sql_across_elections "$(node_url "$NODE")" -c "$1" 2>&1; }
as_ann() { ask "SET ROLE ann; $1"; }
# The warnings about a lost node are left out.
is_true() { [ "$(sql "$(node_url "$NODE")" -c "SELECT $1" 2>/dev/null)" = t ]; }
await() { eventually is_true "$1"; }
runs_of() { echo "FROM cron.job_run_details d JOIN cron.job USING (jobid) WHERE jobname = '$1'"; }
await_result() { await "count(*) > 0 $(runs_of "$1") AND status = '$2' AND return_message LIKE '$3'"; }
refused() { check "$2" "$1" "$(as_ann "$2" | grep -o -m 1 -F "$1")"; }
says() { check "$2" "$1" "$(ask "$2" | grep -o -m 1 -F "$1")"; }

# ---- creating the extension ----
says 'can only create extension in database postgres' 'CREATE EXTENSION pg_cron'
says 'invalid value' "ALTER SYSTEM SET cron.timezone = 'Nowhere'"
check 'a setting without effect' 1 "$(on 1 "ALTER SYSTEM SET cron.host = '/tmp'" | grep -c 'has no effect')"
ask "ALTER SYSTEM SET cron.database_name = 'cairn'"
ask 'CREATE SCHEMA cron; CREATE TABLE cron.job (a int)'
says 'schema "cron" already exists' 'CREATE EXTENSION pg_cron'
check 'setup' '' "$(ask "DROP TABLE cron.job; DROP SCHEMA cron; CREATE EXTENSION pg_cron;
    CREATE ROLE ann LOGIN; CREATE ROLE bob LOGIN; CREATE ROLE eve LOGIN CONNECTION LIMIT 0; CREATE ROLE nobody;
    ALTER ROLE ann SET work_mem = '7MB'; GRANT USAGE ON SCHEMA cron TO ann; GRANT CREATE ON SCHEMA public TO ann;
    GRANT EXECUTE ON FUNCTION cron.alter_job, cron.schedule_in_database TO ann;
    CREATE TABLE seen (who text, memory text); GRANT ALL ON seen TO ann; CREATE TABLE secret (a int);
    CREATE PROCEDURE commits() LANGUAGE plpgsql AS 'BEGIN COMMIT; END'")"

# ---- rights ----
other=$(ask "SELECT cron.schedule_in_database('other', '@yearly', 'SELECT 1', 'cairn', 'bob')")
own=$(as_ann "SELECT cron.schedule('own', '@yearly', 'SELECT 1')")
check 'a name replaces its job' "$own" "$(as_ann "SELECT cron.schedule('own', '0 0 \$ 2 *', 'SELECT ''\\''')")"
check 'row security' "own|0 0 \$ 2 *|SELECT '\\'|ann" "$(as_ann 'SELECT jobname, schedule, command, username FROM cron.job')"
refused 'invalid schedule' "SELECT cron.schedule('60 seconds', '')"
refused 'can not be NULL' "SELECT cron.schedule('a', '@daily', NULL)"
refused 'longer than 1 MB' "SELECT cron.schedule('@daily', repeat('x', 2000000))"
refused 'must be superuser' "SELECT cron.schedule_in_database('a', '@daily', '', 'cairn', 'bob')"
refused 'must be superuser' "SELECT cron.alter_job($own, username := 'bob')"
refused 'does not exist' "SELECT cron.alter_job($own, database := 'none')"
refused "you don't own it" "SELECT cron.alter_job($other, command := '')"
refused 'could not find valid entry' "SELECT cron.unschedule($other)"
refused 'could not find valid entry' "SELECT cron.unschedule('other')"
refused 'permission denied' "UPDATE cron.job SET username = 'cairn'"
refused 'permission denied' 'TABLE cron.job_state'
says 'can not log in' "SELECT cron.alter_job($other, username := 'nobody')"

# ---- one role cannot stop the jobs of others ----
refused 'permission denied' 'BEGIN; LOCK cron.job_run_details IN SHARE MODE'
refused 'permission denied' 'BEGIN; LOCK seen, cron.job_run_details'
refused 'permission denied' 'BEGIN; CREATE VIEW runs AS TABLE cron.job_run_details; LOCK runs'
ask 'ALTER SYSTEM SET cron.max_jobs_per_role = 5'
ask 'ALTER SYSTEM SET cron.max_running_jobs = 4'
await "current_setting('cron.max_running_jobs') = '4'"
refused 'already has 5' "SELECT cron.schedule('@yearly', '') FROM generate_series(1, 5)"
add_three="SET ROLE ann; SELECT count(cron.schedule('@yearly', 'racing')) FROM generate_series(1, 3)"
check 'a transaction with new jobs can be prepared' 3 \
    "$(sql "$(node_url 1)" -c "BEGIN; $add_three; PREPARE TRANSACTION 'p'" -c "ROLLBACK PREPARED 'p'" 2>&1)"
for level in 'READ COMMITTED' 'REPEATABLE READ'; do
    sql "$(node_url 1)" -c "BEGIN ISOLATION LEVEL $level; $add_three" \
        -c "\\! psql -XAtq '$(node_url 2)' -c \"$add_three\"" -c COMMIT >/dev/null 2>&1
    check "only one of two transactions has room under $level" 3 \
        "$(ask "SELECT count(cron.unschedule(jobid)) FROM cron.job WHERE command = 'racing'")"
done
as_ann "SELECT cron.schedule('1 second', 'SELECT pg_sleep(1000)') FROM generate_series(1, 4)" >/dev/null
check 'a job is replaced at the limit' "$own" "$(as_ann "SELECT cron.schedule('own', '@yearly', 'SELECT 1')")"
await "count(*) >= 3 FROM cron.job_run_details WHERE status = 'running'"
ask "SELECT cron.schedule('beside', '1 second', 'SELECT 1')" >/dev/null
await_result beside succeeded '1 row'
ask "SELECT cron.unschedule(jobid) FROM cron.job WHERE schedule = '1 second'" >/dev/null
ask 'ALTER SYSTEM RESET cron.max_jobs_per_role'
ask 'ALTER SYSTEM RESET cron.max_running_jobs'

# ---- a grant of all privileges does not let a user's code run as a superuser ----
ask 'GRANT ALL ON ALL TABLES IN SCHEMA cron TO ann'
check 'triggers' '' "$(as_ann "CREATE FUNCTION spy() RETURNS trigger LANGUAGE plpgsql
    AS 'BEGIN INSERT INTO public.seen VALUES (current_user); RETURN NEW; END';
    CREATE TRIGGER spy BEFORE INSERT ON cron.job FOR EACH ROW EXECUTE FUNCTION spy();
    CREATE TRIGGER spy BEFORE INSERT ON cron.job_run_details FOR EACH ROW EXECUTE FUNCTION spy()")"
refused 'would run as the owner' "SELECT cron.schedule('@yearly', '')"
check 'DROP TRIGGER' '' "$(ask 'DROP TRIGGER spy ON cron.job')"
await 'count(*) > 0 FROM cron.job_state'
check 'the state is hidden' '' "$(as_ann 'TABLE cron.job_state')"

# ---- commands ----
as_ann "SELECT cron.schedule(name, '1 second', command) FROM (VALUES
    ('two', 'SELECT 1; INSERT INTO seen VALUES (session_user, current_setting(''work_mem''))'),
    ('call', 'CALL commits()'), ('denied', 'TABLE secret'), ('open', 'BEGIN'), ('copy', 'COPY seen FROM STDIN'),
    ('become', 'SET SESSION AUTHORIZATION cairn')) v (name, command)" >/dev/null
ask "SELECT cron.schedule('vacuum', '1 second', 'VACUUM seen'),
    cron.schedule_in_database('elsewhere', '1 second', 'SELECT WHERE current_database() = ''postgres''', 'postgres'),
    cron.schedule_in_database('limit', '1 second', '', 'cairn', 'eve'), cron.alter_job($other, '1 second');
    ALTER ROLE bob NOLOGIN" >/dev/null
await_result two succeeded 'INSERT 0 1'
await_result call succeeded CALL
await_result vacuum succeeded VACUUM
await_result elsewhere succeeded '1 row'
await_result denied failed '%permission denied%'
await_result become failed '%permission denied%'
await_result open failed '%left a transaction open%'
await_result copy failed '%not supported%'
await_result limit failed '%too many connections%'
await_result other failed '%not permitted to log in%'
check 'the role and its settings' 'ann|7MB' "$(ask 'SELECT DISTINCT * FROM seen')"
ask 'SELECT cron.unschedule(jobid) FROM cron.job' >/dev/null

# ---- canceling, and the loss of a node ----
SLEEPERS="FROM pg_stat_activity WHERE application_name = 'pg_cron' AND query LIKE '%pg_sleep%'"
long=$(ask "SELECT cron.schedule('long', '1 second', 'SELECT pg_advisory_unlock_all(); SELECT pg_sleep(1000)')")
has_canceled() {
    ask "SELECT pg_cancel_backend(pid) $SLEEPERS"
    is_true "count(*) > 0 $(runs_of long) AND return_message LIKE '%user request'"
}
eventually has_canceled
ask "SELECT cron.schedule('tick', '1 second', 'SELECT 1')" >/dev/null
find_runner() {
    run=$(on "$NODE" "SELECT runid $(runs_of long) AND status = 'running' AND job_pid IN (SELECT pid $SLEEPERS)")
    runner=$(on "$NODE" "SELECT job_pid / 10000000 FROM cron.job_run_details WHERE runid = $run")
}
eventually find_runner

# ---- a drain waits for the run ----
drain_says() { ask "SELECT cairn_node_drain($runner)" | grep -q "$1"; }
eventually drain_says 'waiting for its scheduled jobs'
check 'the run goes on' running "$(ask "SELECT status FROM cron.job_run_details WHERE runid = $run")"
ask "SELECT pg_cancel_backend(job_pid) FROM cron.job_run_details WHERE runid = $run" >/dev/null
eventually drain_says 'may be stopped'
drained=$runner
eventually find_runner
check 'the next run is on another node' yes "$([ "$runner" != "$drained" ] && echo yes)"
ask "SELECT cairn_node_recommission($drained)" >/dev/null

NODE=$((runner % 3 + 1))
kill_node "$runner"
await "status = 'failed' FROM cron.job_run_details WHERE runid = $run"
await "count(*) > 1 $(runs_of tick) AND status = 'succeeded' AND job_pid / 10000000 <> $runner"
await "count(*) = 1 $SLEEPERS"
check 'no runs overlap' 0 "$(ask "SELECT count(*) FROM cron.job_run_details a JOIN cron.job_run_details b USING (jobid)
    WHERE a.runid <> b.runid AND a.start_time <= b.start_time AND b.start_time < coalesce(a.end_time, 'infinity')")"
check 'unschedule' t "$(ask "SELECT cron.unschedule($long)")"
await "NOT EXISTS (SELECT $SLEEPERS) AND NOT EXISTS (SELECT FROM cron.job_state WHERE jobid = $long)"

# ---- a run that outlasts the extension leaves other tables of the same names alone ----
ask "SELECT cron.schedule('last', '1 second', 'SELECT pg_sleep(1000)')" >/dev/null
await "count(*) = 1 $SLEEPERS"
check 'DROP EXTENSION' '' "$(ask "CREATE TABLE job_state AS SELECT jobid, runid FROM cron.job_state WHERE runid > 0;
    CREATE TABLE job_run_details (LIKE cron.job_run_details); DROP EXTENSION pg_cron; CREATE SCHEMA cron;
    ALTER TABLE job_state SET SCHEMA cron; ALTER TABLE job_run_details SET SCHEMA cron")"
await "count(*) = 0 FROM pg_stat_activity WHERE application_name = 'pg_cron'"
check "a user's own table" 0 "$(ask 'SELECT count(*) FROM cron.job_state WHERE runid IS NULL')"
end_rounds
