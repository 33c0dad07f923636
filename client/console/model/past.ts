// The queries of the History page. In each of them, $1 and $2 are the ends of the period.
import { query } from "../base/api";
import type { Period, Span } from "./period";

const EVENTS_SHOWN = 50;

/** `share` is the part of a row's seconds that lies in the period. */
const WAITS = `(
  SELECT *, seconds * coalesce(
           date_part('epoch', least(last_seen, $2::timestamptz) - greatest(first_seen, $1::timestamptz))
           / nullif(date_part('epoch', last_seen - first_seen), 0), 1) AS share
  FROM cairn_history_waits WHERE last_seen >= $1::timestamptz AND first_seen <= $2::timestamptz) w`;
const IN_PERIOD = "event_time BETWEEN $1::timestamptz AND $2::timestamptz";

function ask<Row>(
  signal: AbortSignal,
  { from, to }: Period,
  sql: string,
  ...more: (string | number)[]
): Promise<Row[]> {
  const ends = [from, to].map((time) => new Date(time).toISOString());
  return query(sql, { params: [...ends, ...more], signal });
}

export interface Load {
  period: Period;
  spans: (Span & { type: string })[];
}

export async function loadLoad(signal: AbortSignal, period: Period): Promise<Load> {
  const sql = `
    SELECT wait_event_type AS type, floor(date_part('epoch', first_seen) / $3::float8) AS first,
           floor(date_part('epoch', last_seen) / $3::float8) AS last, sum(seconds) AS seconds
    FROM ${WAITS} GROUP BY 1, 2, 3 ORDER BY 1`;
  return { period, spans: await ask(signal, period, sql, period.step / 1000) };
}

/** The sessions that ran one statement behind one root blocker. `rank` identifies the pile-up. */
export interface Blocked {
  rank: number;
  root_pid: number;
  root_node: number;
  root_xact_start: string | null;
  root_usename: string | null;
  root_application_name: string | null;
  root_state: string | null;
  root_query: string | null;
  began: string;
  ended: string;
  all_sessions: number;
  all_ms: number;
  query: string | null;
  usename: string;
  application_name: string | null;
  relname: string | null;
  wait_event: string;
  mode: string;
  /** The statement between these sessions and the root, or null if the root blocks them itself. */
  behind: string | null;
  sessions: number;
  ms: number;
}

export function loadPileUps(signal: AbortSignal, period: Period): Promise<Blocked[]> {
  const typical = ["root_usename", "root_application_name", "root_state", "root_query"].map(
    (column) => `(array_agg(${column} ORDER BY share DESC))[1] AS ${column}`,
  );
  const sql = `
    WITH waits AS (SELECT *, concat(root_pid, ' ', root_xact_start) AS root
                   FROM ${WAITS} WHERE root_pid IS NOT NULL),
    roots AS (
      SELECT root, root_pid, root_xact_start, ${typical.join(", ")}, min(first_seen) AS began,
             max(last_seen) AS ended, count(DISTINCT pid) AS all_sessions, 1000 * sum(share) AS all_ms,
             row_number() OVER (ORDER BY sum(share) DESC) AS rank
      FROM waits GROUP BY 1, 2, 3),
    blocked AS (
      SELECT root, query, usename, application_name, relname, wait_event, mode,
             CASE WHEN blocking_pid <> root_pid THEN coalesce(blocking_query, '') END AS behind,
             count(DISTINCT pid) AS sessions, 1000 * sum(share) AS ms,
             row_number() OVER (PARTITION BY root
                                ORDER BY bool_or(blocking_pid <> root_pid), sum(share) DESC) AS place
      FROM waits GROUP BY 1, 2, 3, 4, 5, 6, 7, 8)
    SELECT *, cairn_backend_node(root_pid) AS root_node FROM roots JOIN blocked USING (root)
    WHERE rank <= 3 AND place <= 8 ORDER BY rank, place`;
  return ask(signal, period, sql);
}

export interface Waiting {
  query: string | null;
  type: string;
  event: string | null;
  ms: number;
}

export function loadWaiting(signal: AbortSignal, period: Period): Promise<Waiting[]> {
  const sql = `
    SELECT query, wait_event_type AS type, wait_event AS event, 1000 * sum(share) AS ms
    FROM ${WAITS} WHERE application_name IS DISTINCT FROM 'cairn console' OR pid IS NOT NULL
    GROUP BY 1, 2, 3 ORDER BY ms DESC LIMIT 8`;
  return ask(signal, period, sql);
}

export interface PastStatement {
  id: string;
  database: string;
  role: string;
  query: string | null;
  calls: number;
  ms: number;
}

export function loadStatements(signal: AbortSignal, period: Period): Promise<PastStatement[]> {
  const sql = `
    SELECT queryid::text AS id, pg_get_userbyid(userid) AS role, query, calls, ms,
           (SELECT datname FROM pg_database WHERE oid = dbid) AS database
    FROM (SELECT queryid, dbid, userid, sum(calls)::float8 AS calls, sum(total_exec_time) AS ms
          FROM cairn_statement_history
          WHERE sample_time + seconds * interval '1 s' > $1::timestamptz
            AND sample_time <= $2::timestamptz
          GROUP BY 1, 2, 3 ORDER BY ms DESC LIMIT 8) h
    LEFT JOIN (SELECT queryid, dbid, userid, query FROM pg_stat_statements WHERE toplevel) s
      USING (queryid, dbid, userid)
    ORDER BY ms DESC`;
  return ask(signal, period, sql);
}

export interface Actor {
  usename: string | null;
  application_name: string | null;
  datname?: string | null;
}

export interface DeadlockMember extends Actor {
  event_time: string;
  victim_pid: number;
  pid: number;
  blocking_pid: number;
  query: string | null;
  total: number;
}

export function loadDeadlocks(signal: AbortSignal, period: Period): Promise<DeadlockMember[]> {
  const sql = `
    SELECT * FROM (SELECT *, dense_rank() OVER (ORDER BY event_time DESC, victim_pid) AS rank,
                          sum((pid = victim_pid)::int) OVER () AS total
                   FROM cairn_history_deadlocks WHERE ${IN_PERIOD}) d
    WHERE rank <= 5 ORDER BY rank, pid <> victim_pid`;
  return ask(signal, period, sql);
}

export interface PastEvent extends Actor {
  event_time: string;
  exact_time: string;
  node_id: number;
  category: string;
  event: string;
  severity: "info" | "warning" | "critical";
  object: string | null;
  detail: string | null;
  query: string | null;
  total: number;
}

/** The category "main" leaves out the events that every restart causes in large numbers. */
export function loadEvents(
  signal: AbortSignal,
  period: Period,
  category: string,
  search: string,
): Promise<PastEvent[]> {
  const sql = `
    SELECT *, event_time::text AS exact_time, count(*) OVER () AS total FROM cairn_history_events
    WHERE ${IN_PERIOD}
      AND (category = $3 OR $3 = 'main' AND event NOT IN ('group_leads', 'node_alive'))
      AND strpos(lower(concat_ws(' ', event, replace(event, '_', ' '), detail, object, query,
                                 usename, 'in ' || datname, application_name, 'n' || node_id)),
                 lower($4)) > 0
    ORDER BY event_time DESC LIMIT ${EVENTS_SHOWN}`;
  return ask(signal, period, sql, category, search);
}
