// Which rows of pg_stat_activity the console shows to a role, and which it offers to stop.
//
// As in PostgreSQL, that view names every session to every role. The console leaves out a session
// if the role may neither see its activity nor stop it.

export const IS_SUPERUSER = "current_setting('is_superuser')::bool";

/** This is the rule of pg_cancel_backend and pg_terminate_backend. */
const MAY_STOP = `(${IS_SUPERUSER} OR usesysid NOT IN (SELECT oid FROM pg_roles WHERE rolsuper)
  AND (pg_has_role(usesysid, 'USAGE') OR pg_has_role('pg_signal_backend', 'USAGE')))`;

export const IS_SHOWN = `(state IS NOT NULL OR ${MAY_STOP})`;

/** The times identify the session and its statement. They are null if the role may not see them. */
export interface StopTarget {
  pid: number;
  may_stop: boolean;
  session_start: string | null;
  statement_start: string | null;
}

export const STOP_TARGET_COLUMNS = `pid, ${MAY_STOP} AS may_stop,
  backend_start::text AS session_start, query_start::text AS statement_start`;
