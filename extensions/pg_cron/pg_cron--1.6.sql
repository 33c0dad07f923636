-- The functions in language C are compiled into the server (server/routine/native.h).
SET LOCAL search_path = pg_catalog, pg_temp;

DO $$
BEGIN
    IF current_database() <> current_setting('cron.database_name') THEN
        RAISE EXCEPTION 'can only create extension in database %', current_setting('cron.database_name')
            USING DETAIL = 'The scheduler reads its jobs from the database in cron.database_name.',
                HINT = format('To use the current database, run ALTER SYSTEM SET cron.database_name = %L.',
                    current_database());
    END IF;
END
$$;

CREATE SCHEMA cron;
CREATE SEQUENCE cron.jobid_seq;
CREATE SEQUENCE cron.runid_seq;

CREATE TABLE cron.job (
    jobid bigint PRIMARY KEY DEFAULT nextval('cron.jobid_seq'),
    schedule text NOT NULL,
    command text NOT NULL,
    nodename text NOT NULL DEFAULT 'localhost',
    nodeport int NOT NULL DEFAULT coalesce(inet_server_port(), 0),
    database text NOT NULL DEFAULT current_database(),
    username text NOT NULL DEFAULT current_user,
    active boolean NOT NULL DEFAULT true,
    jobname text,
    CONSTRAINT jobname_username_uniq UNIQUE (jobname, username)
);
ALTER TABLE cron.job ENABLE ROW LEVEL SECURITY;
CREATE POLICY cron_job_policy ON cron.job USING (username = current_user);

CREATE TABLE cron.job_run_details (
    jobid bigint,
    runid bigint PRIMARY KEY DEFAULT nextval('cron.runid_seq'),
    job_pid integer,
    database text,
    username text,
    command text,
    status text,
    return_message text,
    start_time timestamptz,
    end_time timestamptz
);
ALTER TABLE cron.job_run_details ENABLE ROW LEVEL SECURITY;
CREATE POLICY cron_job_run_details_policy ON cron.job_run_details USING (username = current_user);

-- Only the scheduler uses this table, and pg_dump leaves it out.
CREATE TABLE cron.job_state (
    jobid bigint PRIMARY KEY,
    timing text NOT NULL,    -- The schedule and the time zone, or '' while the job is inactive.
    claimed bigint NOT NULL, -- No time up to this one is due. It counts seconds since 2000 in UTC.
    runid bigint             -- The run whose end has not been recorded.
);
ALTER TABLE cron.job_state ENABLE ROW LEVEL SECURITY;

GRANT SELECT ON cron.job, cron.jobid_seq, cron.runid_seq TO PUBLIC;
GRANT SELECT, DELETE ON cron.job_run_details TO PUBLIC;
SELECT pg_extension_config_dump('cron.job', '');
SELECT pg_extension_config_dump('cron.jobid_seq', '');
SELECT pg_extension_config_dump('cron.job_run_details', '');
SELECT pg_extension_config_dump('cron.runid_seq', '');

-- These functions write as the owner of cron.job, so the caller must not choose their search path.
CREATE FUNCTION cron.schedule(schedule text, command text) RETURNS bigint
    LANGUAGE c STRICT SET search_path = pg_catalog, pg_temp AS '$libdir/pg_cron', 'cron_schedule';
CREATE FUNCTION cron.schedule(job_name text, schedule text, command text) RETURNS bigint
    LANGUAGE c SET search_path = pg_catalog, pg_temp AS '$libdir/pg_cron', 'cron_schedule_named';
CREATE FUNCTION cron.schedule_in_database(job_name text, schedule text, command text, database text,
    username text DEFAULT NULL, active boolean DEFAULT true) RETURNS bigint
    LANGUAGE c SET search_path = pg_catalog, pg_temp AS '$libdir/pg_cron', 'cron_schedule_named';
CREATE FUNCTION cron.alter_job(job_id bigint, schedule text DEFAULT NULL, command text DEFAULT NULL,
    database text DEFAULT NULL, username text DEFAULT NULL, active boolean DEFAULT NULL) RETURNS void
    LANGUAGE c SET search_path = pg_catalog, pg_temp AS '$libdir/pg_cron', 'cron_alter_job';
CREATE FUNCTION cron.unschedule(job_id bigint) RETURNS boolean
    LANGUAGE c STRICT SET search_path = pg_catalog, pg_temp AS '$libdir/pg_cron', 'cron_unschedule';
CREATE FUNCTION cron.unschedule(job_name text) RETURNS boolean
    LANGUAGE c STRICT SET search_path = pg_catalog, pg_temp AS '$libdir/pg_cron', 'cron_unschedule_named';
REVOKE ALL ON FUNCTION cron.schedule_in_database, cron.alter_job FROM PUBLIC;
