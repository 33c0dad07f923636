// The busy cores, the costliest groups and tables, and the planned moves of tables.
import { query } from "../base/api";
import { type Child, h } from "../base/dom";
import { capitalize, percent } from "../base/format";
import { Card, Notice } from "../ui/parts";
import { type Column, numberColumn, Table } from "../ui/table";

interface NodeLoad {
  id: number;
  cpu_percent: number;
  core: number;
  core_percent: number;
}

interface Cost {
  name: string;
  millicores: number;
}

interface TableStep {
  action: string;
  reason: string;
}

/** The members of cairn_rebalance_plan() that describe the load. An idle cluster has none. */
interface LoadPlan {
  load?: { nodes: NodeLoad[]; groups: { id: number; millicores: number }[]; tables: Cost[] };
  table_note?: string;
  table_steps_due?: boolean;
  table_steps?: TableStep[];
}

/** A role without the privilege gets an empty plan, because a refusal would be audited. */
export async function loadPlan(signal: AbortSignal): Promise<LoadPlan> {
  const [privilege] = await query<{ is_granted: boolean }>(
    "SELECT has_function_privilege('cairn_rebalance_plan()', 'EXECUTE') AS is_granted",
    { signal },
  );
  if (!privilege?.is_granted) return {};
  const [row] = await query<{ plan: string }>("SELECT cairn_rebalance_plan()::text AS plan", {
    signal,
  });
  return row ? (JSON.parse(row.plan) as LoadPlan) : {};
}

function loadTables({ nodes, groups, tables }: NonNullable<LoadPlan["load"]>): Child {
  const nodeColumns: Column<NodeLoad>[] = [
    { title: "Node", style: "fill", cell: ({ id }) => `Node ${id}` },
    numberColumn("CPU quota used", "cpu_percent", percent),
    {
      title: "Busiest core",
      style: "number",
      cell: (node) => `${percent(node.core_percent)} (core ${node.core})`,
    },
  ];
  const costColumns: Column<Cost>[] = [
    { title: "Group or table", style: "fill", cell: ({ name }) => name },
    { title: "CPUs", style: "number", cell: ({ millicores }) => (millicores / 1000).toFixed(2) },
  ];
  const costs = groups.map(({ id, millicores }) => ({ name: `Group ${id}`, millicores }));
  return [
    <Table columns={nodeColumns} rows={nodes} />,
    <Table columns={costColumns} rows={[...costs, ...tables]} />,
  ];
}

export function loadCard({ load, table_note, table_steps, table_steps_due }: LoadPlan): Child {
  if (!load && !table_steps) return null;
  const stepColumns: Column<TableStep>[] = [
    {
      title: table_steps_due ? "Steps in progress" : "Steps if the load lasts",
      style: "fill",
      cell: ({ action, reason }) => [<strong>{action}</strong>, <small>{reason}</small>],
    },
  ];
  return (
    <Card title="CPU time" note="The costs are estimated from sampled transactions.">
      {table_note && <Notice tone="warning">{capitalize(table_note)}</Notice>}
      {load && loadTables(load)}
      {table_steps && <Table columns={stepColumns} rows={table_steps} />}
    </Card>
  );
}
