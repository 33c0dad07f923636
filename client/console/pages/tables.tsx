// The tables of a database with their sizes, the busiest first.
import { query } from "../base/api";
import { h } from "../base/dom";
import { bytes, compact, integer, percent } from "../base/format";
import { chosenDatabase, getParam, link, setParam } from "../base/route";
import { Source } from "../base/source";
import { DatabasePicker, loadDatabases, Search } from "../ui/controls";
import { live } from "../ui/live";
import { Empty, Meter, Page } from "../ui/parts";
import { type Column, Listing, numberColumn } from "../ui/table";
import type { Context } from "./context";

const REFRESH_MS = 30_000;

type Counter =
  | "n_live_tup"
  | "table_bytes"
  | "index_bytes"
  | "tablets"
  | "rows_read"
  | "rows_written"
  | "seq_scan"
  | "activity";

interface TableRow extends Record<Counter, number | null> {
  database: string;
  schemaname: string;
  relname: string;
  total_rows: number;
}

const COLUMNS: Column<TableRow>[] = [
  {
    title: "Table",
    style: "fill",
    sort: "relname",
    cell: ({ database, schemaname: schema, relname: name }) => (
      <a href={link("table", { database, schema, name })}>
        <span class="muted">{schema}.</span>
        {name}
      </a>
    ),
  },
  {
    title: "Activity",
    style: "number",
    sort: "activity",
    cell: ({ activity }) => <Meter share={activity ?? 0}>{percent(100 * (activity ?? 0))}</Meter>,
  },
  numberColumn("Rows read", "rows_read", compact, "wide"),
  numberColumn("Rows written", "rows_written", compact, "wide"),
  numberColumn("Full scans", "seq_scan", compact, "wide"),
  numberColumn("Rows", "n_live_tup", compact, "wide"),
  numberColumn("Size", "table_bytes", bytes),
  numberColumn("Indexes", "index_bytes", bytes, "wide"),
  numberColumn("Tablets", "tablets", integer, "wide"),
];

/** A partitioned table stores nothing itself, so its row has the sums of its partitions. */
const TABLES_QUERY = `
  WITH RECURSIVE own AS MATERIALIZED (
    SELECT relid, schemaname, relname, n_live_tup, table_bytes, index_bytes, seq_scan,
           CASE WHEN partrelid IS NULL THEN tablets ELSE 0 END AS tablets,
           seq_tup_read + coalesce(idx_tup_fetch, 0) AS rows_read,
           n_tup_ins + n_tup_upd + n_tup_del AS rows_written
    FROM cairn_stat_tables LEFT JOIN pg_partitioned_table ON partrelid = relid),
  tree (schema, name, relid) AS (
    SELECT schemaname, relname, relid FROM own
    WHERE $1 = '' OR strpos(lower(schemaname || '.' || relname), lower($1)) > 0
    UNION ALL
    SELECT schema, name, inhrelid FROM tree
    JOIN pg_partitioned_table ON partrelid = relid JOIN pg_inherits ON inhparent = relid)
  SELECT current_database() AS database, schema AS schemaname, name AS relname,
         sum(n_live_tup) AS n_live_tup, sum(table_bytes) AS table_bytes,
         sum(index_bytes) AS index_bytes, sum(tablets) AS tablets, sum(seq_scan) AS seq_scan,
         sum(rows_read) AS rows_read, sum(rows_written) AS rows_written,
         sum(rows_read + rows_written)::float8
           / nullif((SELECT sum(rows_read + rows_written) FROM own), 0) AS activity,
         count(*) OVER () AS total_rows
  FROM tree JOIN own USING (relid) GROUP BY schema, name`;

function loadTables(signal: AbortSignal, clauses: string): Promise<TableRow[]> {
  return query(`SELECT * FROM (${TABLES_QUERY}) t ${clauses}`, {
    params: [getParam("search")],
    database: chosenDatabase(),
    signal,
  });
}

function noTables(): JSX.Element {
  if (getParam("search"))
    return (
      <Empty icon="tables" title="No table matches">
        Try another name or database.
      </Empty>
    );
  return (
    <Empty icon="tables" title="This database has no tables">
      Create one in the <a href={link("sql", { database: chosenDatabase() })}>SQL editor</a>.
    </Empty>
  );
}

export function tablesPage(context: Context): JSX.Element {
  // The address names the database, so that going back to it shows the same tables.
  setParam("database", chosenDatabase());
  const listing = new Listing(COLUMNS, "activity");
  const source = new Source(context.signal, REFRESH_MS, (signal) =>
    listing.load("schemaname, relname", (clauses) => loadTables(signal, clauses)),
  );
  const restart = (): void => {
    listing.rewind();
    void source.refresh();
  };
  const choose = (database: string): void => {
    setParam("database", database);
    sessionStorage.setItem("chosen database", database);
    listing.rewind();
    source.restart();
  };
  const tools = [
    <DatabasePicker
      signal={context.signal}
      databases={new Source(context.signal, REFRESH_MS, loadDatabases)}
      value={chosenDatabase()}
      onChange={choose}
    />,
    <Search label="Search tables" onChange={restart} />,
  ];
  return (
    <Page
      title="Tables"
      note="Activity is a table's share of the rows read and written since the last reset."
      tools={tools}
    >
      <section class="card">
        {live(context.signal, source, (rows) =>
          rows.length ? listing.render(rows, () => source.refresh()) : noTables(),
        )}
      </section>
    </Page>
  );
}
