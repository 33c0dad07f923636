// The statements of all nodes, ranked by total time.
import { query } from "../base/api";
import { h } from "../base/dom";
import { compact, duration, plural } from "../base/format";
import { getParam, link } from "../base/route";
import { Source } from "../base/source";
import type { Insight } from "../model/insights";
import { type Statement, STATEMENTS_QUERY } from "../model/statements";
import { Search } from "../ui/controls";
import { showDialog } from "../ui/dialog";
import { live, optional } from "../ui/live";
import { Badge, Empty, Meter, Page } from "../ui/parts";
import { Sql } from "../ui/sql_text";
import { type Column, Listing, numberColumn } from "../ui/table";
import type { Context } from "./context";
import { insightTitle } from "./insights";
import { planChanges } from "./plan_changes";

const REFRESH_MS = 15_000;

interface RankedStatement extends Statement {
  share: number | null;
  total_rows: number;
}

function describe(
  { id, database, role, query: text, plan_count: plans }: Statement,
  insights: Insight[],
): JSX.Element {
  const kinds = new Set(
    insights
      .filter((insight) => insight.queryid === id && insight.database === database)
      .map(({ kind }) => kind),
  );
  return (
    <a class="plain" href={link("statement", { id, database, role })}>
      <Sql text={text} isBrief />
      <small>
        {role} in {database}
        {plans !== null && plans > 1 && ` · ${plural(plans, "plan")}`}
        {[...kinds].map((kind) => [" ", <Badge tone="warning" label={insightTitle(kind)} />])}
      </small>
    </a>
  );
}

function loadStatements(signal: AbortSignal, clauses: string): Promise<RankedStatement[]> {
  return query(
    `SELECT *, total_exec_time / nullif(sum(total_exec_time) OVER (), 0) AS share,
            count(*) OVER () AS total_rows
     FROM (${STATEMENTS_QUERY}) s
     WHERE $1 = '' OR strpos(lower(concat_ws(' ', query, database, role)), lower($1)) > 0
     ${clauses}`,
    { params: [getParam("search")], signal },
  );
}

async function mayReset(signal: AbortSignal): Promise<boolean> {
  const rows = await query(
    `SELECT 1 FROM pg_proc
     WHERE proname = 'pg_stat_statements_reset' AND pronamespace = 'pg_catalog'::regnamespace
       AND has_function_privilege(oid, 'EXECUTE')`,
    { signal },
  );
  return rows.length > 0;
}

function noStatements(): JSX.Element {
  if (getParam("search"))
    return (
      <Empty icon="statements" title="No statement matches">
        The search covers the text, the database and the role.
      </Empty>
    );
  return (
    <Empty icon="statements" title="No statements yet">
      A statement appears here when it has run. Seeing those of other roles needs pg_monitor.
    </Empty>
  );
}

export function statementsPage(context: Context): JSX.Element {
  const columns: Column<RankedStatement>[] = [
    {
      title: "Statement",
      style: "fill",
      cell: (row) => describe(row, context.insights.value ?? []),
    },
    {
      title: "Total time",
      style: "number",
      sort: "total_exec_time",
      cell: (row) => <Meter share={row.share ?? 0}>{duration(row.total_exec_time)}</Meter>,
    },
    numberColumn("Calls", "calls", compact, "wide"),
    numberColumn("Mean", "mean_exec_time", duration, "wide"),
    numberColumn("p99", "p99_exec_time", duration, "wide"),
    numberColumn("Read/call", "read_per_call", compact, "wide"),
    numberColumn("Rows/call", "rows_per_call", compact, "wide"),
    numberColumn("Errors", "errors", compact, "wide"),
  ];
  const listing = new Listing(columns, "total_exec_time");
  const source = new Source(context.signal, REFRESH_MS, (signal) =>
    listing.load("id, dbid, userid", (clauses) => loadStatements(signal, clauses)),
  );
  const restart = (): void => {
    listing.rewind();
    void source.refresh();
  };
  const reset = (): void =>
    showDialog(
      "Reset the statement statistics?",
      <p>This clears pg_stat_statements and the recorded plans on all nodes, for all users.</p>,
      {
        label: "Reset",
        run: () => query("SELECT pg_stat_statements_reset()", {}).then(restart),
      },
    );
  const tools = [
    <Search label="Search statements" onChange={restart} />,
    optional(
      context.signal,
      new Source(context.signal, REFRESH_MS, mayReset),
      (isAllowed) => isAllowed && <button onclick={reset}>Reset…</button>,
    ),
  ];
  return (
    <Page
      title="Statements"
      note="Totals of all nodes since the last reset, with the time of failed calls. Select a statement for its history and plans."
      tools={tools}
    >
      <section class="card">
        {live(context.signal, source, (rows) =>
          rows.length ? listing.render(rows, () => source.refresh()) : noStatements(),
        )}
      </section>
      {planChanges(context.signal)}
    </Page>
  );
}
