// The statistics of statements, as the pages of statements use them.

type Counter =
  | "calls"
  | "errors"
  | "plan_count"
  | "total_exec_time"
  | "total_error_time"
  | "mean_exec_time"
  | "p50_exec_time"
  | "p99_exec_time"
  | "read_per_call"
  | "rows_per_call";

export interface Statement extends Record<Counter, number | null> {
  /** The query ID as text, because JavaScript rounds large integers. */
  id: string;
  dbid: number;
  userid: number;
  database: string;
  role: string;
  query: string;
}

/** Selects the top-level statements whose text the role may see. Their time includes failed calls. */
export const STATEMENTS_QUERY = `
  SELECT queryid::text AS id, dbid, userid, datname AS database, pg_get_userbyid(userid) AS role,
         coalesce(s.query, e.query) AS query, coalesce(calls, 0) AS calls,
         coalesce(e.errors, 0) AS errors, plan_count, total_error_time,
         coalesce(total_exec_time, 0) + coalesce(total_error_time, 0) AS total_exec_time,
         mean_exec_time, p50_exec_time, p99_exec_time,
         rows_read::float8 / nullif(calls, 0) AS read_per_call,
         rows::float8 / nullif(calls, 0) AS rows_per_call
  FROM pg_stat_statements s
  FULL JOIN cairn_stat_statement_errors e USING (userid, dbid, toplevel, queryid)
  JOIN pg_database d ON d.oid = dbid
  WHERE toplevel AND queryid IS NOT NULL`;
