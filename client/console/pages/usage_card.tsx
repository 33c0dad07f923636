// The CPU time and memory that each role uses in each database, on all nodes together.
import { query } from "../base/api";
import { type Child, h } from "../base/dom";
import { bytes, duration, integer, percent } from "../base/format";
import { Source } from "../base/source";
import { live } from "../ui/live";
import { Card } from "../ui/parts";
import { type Column, numberColumn, Table } from "../ui/table";

const ROWS_SHOWN = 20;

interface Usage {
  usename: string;
  datname: string;
  node_count: number;
  sessions: number;
  cpu_ms: number;
  wait_ms: number;
  memory_bytes: number;
  role_weight: number;
  role_limit: number | null;
  database_weight: number;
  database_limit: number | null;
  sampled_ms: number;
  /** The CPU time since the previous sample, in percent of one core. */
  cpu_percent: number | null;
}

const USAGE_QUERY = `
  SELECT usename, datname, count(*)::int AS node_count, sum(sessions)::int AS sessions,
         sum(cpu_time) AS cpu_ms, sum(cpu_wait_time + memory_wait_time) AS wait_ms,
         sum(memory_bytes)::float8 AS memory_bytes,
         max(role_cpu_weight) AS role_weight, max(role_mem_limit)::float8 AS role_limit,
         max(database_cpu_weight) AS database_weight,
         max(database_mem_limit)::float8 AS database_limit,
         date_part('epoch', now()) * 1000 AS sampled_ms
  FROM cairn_stat_usage GROUP BY usename, datname ORDER BY cpu_ms DESC LIMIT 1000`;

function keyOf(row: Usage): string {
  return JSON.stringify([row.usename, row.datname, row.node_count]);
}

function cpuPercent(row: Usage, before?: Usage): number | null {
  if (!before || row.cpu_ms < before.cpu_ms || row.sampled_ms <= before.sampled_ms) return null;
  return (100 * (row.cpu_ms - before.cpu_ms)) / (row.sampled_ms - before.sampled_ms);
}

function describeShare(weight: number, limit: number | null): string {
  return limit ? `weight ${weight}, at most ${bytes(limit)} on a node` : `weight ${weight}`;
}

function render(rows: Usage[]): Child {
  const columns: Column<Usage>[] = [
    {
      title: "Role",
      style: "fill",
      cell: (row) => [
        <p>
          <strong>{row.usename}</strong> in {row.datname}
        </p>,
        <small>
          Role: {describeShare(row.role_weight, row.role_limit)} · Database:{" "}
          {describeShare(row.database_weight, row.database_limit)}
        </small>,
      ],
    },
    numberColumn("Sessions", "sessions", integer, "wide"),
    numberColumn("CPU now", "cpu_percent", percent),
    numberColumn("CPU time", "cpu_ms", duration, "wide"),
    numberColumn("Waited", "wait_ms", duration, "wide"),
    numberColumn("Memory", "memory_bytes", bytes),
  ];
  return <Table columns={columns} rows={rows.slice(0, ROWS_SHOWN)} />;
}

export function usageCard(pageSignal: AbortSignal, refreshMs: number): JSX.Element {
  let previous = new Map<string, Usage>();
  const usage = new Source(pageSignal, refreshMs, async (signal) => {
    const rows = await query<Usage>(USAGE_QUERY, { signal });
    for (const row of rows) row.cpu_percent = cpuPercent(row, previous.get(keyOf(row)));
    previous = new Map(rows.map((row) => [keyOf(row), row]));
    return rows.sort((a, b) => (b.cpu_percent ?? 0) - (a.cpu_percent ?? 0));
  });
  return (
    <Card title="Usage by role" note="100% is one core. Times count from the start of each node.">
      {live(pageSignal, usage, render)}
    </Card>
  );
}
