// The statements whose plan has changed, with the time that this has saved.
import { query } from "../base/api";
import { h } from "../base/dom";
import { duration } from "../base/format";
import { link } from "../base/route";
import { Source } from "../base/source";
import { live } from "../ui/live";
import { Badge, Card } from "../ui/parts";
import { type Column, numberColumn, PAGE_ROWS, Table } from "../ui/table";
import { recordedSql } from "./past_locks";

const REFRESH_MS = 15_000;

interface PlanChange {
  id: string;
  database: string;
  role: string;
  query: string | null;
  status: string;
  time_before: number | null;
  time_after: number | null;
  total_time_saved: number | null;
  all_time_saved: number;
  total_rows: number;
}

const CHANGES_QUERY = `
  SELECT queryid::text AS id, datname AS database, pg_get_userbyid(userid) AS role,
         query, status, time_before, time_after, total_time_saved,
         coalesce(sum(total_time_saved) OVER (), 0) AS all_time_saved,
         count(*) OVER () AS total_rows
  FROM cairn_stat_plan_changes JOIN pg_database d ON d.oid = dbid
  WHERE queryid IS NOT NULL
  ORDER BY status = 'pinned' DESC, abs(total_time_saved) DESC NULLS LAST, changed_at DESC
  LIMIT ${PAGE_ROWS}`;

function signedDuration(ms: number | null): string {
  if (ms === null) return "";
  return (ms < 0 ? "−" : "") + duration(Math.abs(ms));
}

const COLUMNS: Column<PlanChange>[] = [
  {
    title: "Statement",
    style: "fill",
    cell: ({ id, database, role, query: text }) => (
      <a class="plain" href={link("statement", { id, database, role })}>
        {recordedSql(text)}
        <small>
          {role} in {database}
        </small>
      </a>
    ),
  },
  {
    title: "Status",
    cell: ({ status }) => <Badge tone={status === "reverted" ? "warning" : "info"} label={status} />,
  },
  numberColumn("Before", "time_before", duration, "wide"),
  numberColumn("After", "time_after", duration, "wide"),
  { title: "Time saved", style: "number", cell: (row) => signedDuration(row.total_time_saved) },
];

function summarize(first: PlanChange | undefined): string {
  if (!first) return "No statement has changed its plan.";
  const total = `Time saved in total, as far as it was measured: ${signedDuration(first.all_time_saved)}.`;
  return first.total_rows > PAGE_ROWS
    ? `${total} These are the ${PAGE_ROWS} largest of ${first.total_rows} changes in cairn_stat_plan_changes.`
    : total;
}

export function planChanges(pageSignal: AbortSignal): JSX.Element {
  const source = new Source<PlanChange[]>(pageSignal, REFRESH_MS, (signal) =>
    query(CHANGES_QUERY, { signal }),
  );
  return live(pageSignal, source, (rows) => (
    <Card title="Plan changes" note={summarize(rows[0])}>
      {rows.length > 0 && <Table columns={COLUMNS} rows={rows} />}
    </Card>
  ));
}
