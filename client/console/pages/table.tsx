// One table: its columns, its indexes, and the nodes that hold its tablets.
import { query } from "../base/api";
import { type Child, h } from "../base/dom";
import { bytes, compact } from "../base/format";
import { getParam, link } from "../base/route";
import { Source } from "../base/source";
import { type Cluster, type Group, loadCluster, type Tablet } from "../model/cluster";
import { live } from "../ui/live";
import { Badge, Card, Empty, Page } from "../ui/parts";
import { Sql } from "../ui/sql_text";
import { type Column, numberColumn, Table } from "../ui/table";
import type { Context } from "./context";
import { chipLegend, replicaChips } from "./nodes";

const REFRESH_MS = 10_000;

interface Attribute {
  attname: string;
  type: string;
  attnotnull: boolean;
}

interface Index {
  definition: string;
  idx_scan: number | null;
  indisvalid: boolean;
}

interface TableName {
  schema?: string;
  table?: string;
}

/** The keys are null if they are unbounded, or if the role may not read them. */
interface Bounds {
  id: string;
  start_key: string | null;
  end_key: string | null;
}

type TabletRow = Tablet & { group: Group; bounds?: Bounds };

const BOUNDS_QUERY = `
  SELECT concat_ws(' ', storage_id, shard, range_number, group_id) AS id, start_key, end_key
  FROM cairn_tablets
  WHERE relation = to_regclass($1) OR relation IN (SELECT relid FROM pg_partition_tree(to_regclass($1)))`;
const PARTITIONS_QUERY = `
  SELECT nspname AS schema, relname AS table
  FROM pg_partition_tree(to_regclass($1))
  JOIN pg_class c ON c.oid = relid JOIN pg_namespace n ON n.oid = relnamespace WHERE isleaf`;
const ATTRIBUTES_QUERY = `
  SELECT attname, format_type(atttypid, atttypmod) AS type, attnotnull FROM pg_attribute
  WHERE attrelid = to_regclass($1) AND attnum > 0 AND NOT attisdropped ORDER BY attnum`;
const INDEXES_QUERY = `
  SELECT pg_get_indexdef(indexrelid) AS definition, idx_scan, indisvalid
  FROM pg_index LEFT JOIN pg_stat_user_indexes USING (indexrelid)
  WHERE indrelid = to_regclass($1) ORDER BY indexrelname`;

function attributeTable(rows: Attribute[]): Child {
  if (!rows.length)
    return (
      <Empty icon="tables" title="No columns">
        The table may have been dropped or renamed.
      </Empty>
    );
  const columns: Column<Attribute>[] = [
    { title: "Name", cell: (row) => row.attname },
    {
      title: "Type",
      style: "fill",
      cell: (row) => <Sql text={row.attnotnull ? `${row.type} NOT NULL` : row.type} />,
    },
  ];
  return <Table columns={columns} rows={rows} />;
}

function describeIndex({ definition, indisvalid }: Index): Child {
  return [
    <Sql text={definition} />,
    !indisvalid && (
      <small>
        <Badge tone="warning" label="Invalid" /> No query uses this index. Unless it is still being
        built, drop it or run REINDEX.
      </small>
    ),
  ];
}

function indexTable(rows: Index[]): Child {
  if (!rows.length)
    return (
      <Empty icon="tables" title="No indexes">
        Every query scans this table.
      </Empty>
    );
  const columns: Column<Index>[] = [
    { title: "Definition", style: "fill", cell: describeIndex },
    numberColumn("Scans", "idx_scan", compact),
  ];
  return <Table columns={columns} rows={rows} />;
}

function listTablets({ groups }: Cluster, database: string, tables: TableName[]): TabletRow[] {
  const keyOf = ({ schema, table }: TableName): string => JSON.stringify([schema, table]);
  const keys = new Set(tables.map(keyOf));
  const isWanted = (tablet: Tablet): boolean =>
    tablet.database === database && keys.has(keyOf(tablet));
  return groups
    .flatMap((group) =>
      (group.tablets ?? []).filter(isWanted).map((tablet) => ({ ...tablet, group })),
    )
    .sort(
      (a, b) =>
        (a.table ?? "").localeCompare(b.table ?? "") ||
        (a.index ?? "").localeCompare(b.index ?? "") ||
        a.shard - b.shard ||
        (a.range ?? 0) - (b.range ?? 0),
    );
}

function describeKeys({ bounds, range }: TabletRow): string {
  if (!bounds?.start_key && !bounds?.end_key) return `range ${range ?? 0}`;
  return `${bounds.start_key ?? "start"} to ${bounds.end_key ?? "end"}`;
}

function tabletTable(rows: TabletRow[]): Child {
  if (!rows.length)
    return (
      <Empty icon="nodes" title="No tablets">
        No node that answers stores rows under this name.
      </Empty>
    );
  const isSplit = rows.some((row) => row.range);
  const columns: Column<TabletRow>[] = [
    { title: "Table or index", style: "keys", cell: (row) => row.index ?? row.table },
    { title: "Shard", cell: (row) => row.shard },
    ...(isSplit ? [{ title: "Keys", style: "keys", cell: describeKeys }] : []),
    { title: "Group", style: "wide", cell: (row) => row.group.id },
    { title: "Replicas", cell: (row) => replicaChips(row.group) },
    numberColumn("Size", "bytes", bytes),
  ];
  if (isSplit)
    columns.push(
      { title: "Reads/s", style: "number wide", cell: (row) => compact(row.reads_per_second) },
      { title: "Writes/s", style: "number wide", cell: (row) => compact(row.writes_per_second) },
    );
  return <Table columns={columns} rows={rows} />;
}

export function tablePage(context: Context): JSX.Element {
  const database = getParam("database");
  const schema = getParam("schema");
  const name = getParam("name");
  const quoted = [schema, name].map((part) => `"${part.replace(/"/g, '""')}"`).join(".");
  function ask<Row>(sql: string, signal: AbortSignal): Promise<Row[]> {
    return query(sql, { params: [quoted], database, signal });
  }
  async function loadTablets(signal: AbortSignal): Promise<TabletRow[]> {
    // SQL fails during an outage, so it is used only for partitions and for the keys of ranges.
    const cluster = await loadCluster(signal, true);
    let rows = listTablets(cluster, database, [{ schema, table: name }]);
    const mayBePartitioned = rows.every((row) => row.bytes === 0);
    const partitions = mayBePartitioned ? await ask<TableName>(PARTITIONS_QUERY, signal) : [];
    if (partitions.length) rows = listTablets(cluster, database, partitions);
    if (!rows.some((row) => row.range)) return rows;

    const byId = new Map((await ask<Bounds>(BOUNDS_QUERY, signal)).map((item) => [item.id, item]));
    for (const row of rows)
      row.bounds = byId.get([row.storage, row.shard, row.range, row.group.id].join(" "));
    return rows;
  }
  function show<T>(load: (signal: AbortSignal) => Promise<T>, render: (value: T) => Child): Child {
    return live(context.signal, new Source(context.signal, REFRESH_MS, load), render);
  }
  const browse = (
    <a class="button" href={link("sql", { database, text: `SELECT * FROM ${quoted} LIMIT 100` })}>
      Query this table
    </a>
  );
  return (
    <Page
      title={`${schema}.${name}`}
      note={<a href={link("tables", { database })}>← Tables of {database}</a>}
      tools={browse}
    >
      <Card title="Columns">
        {show((signal) => ask<Attribute>(ATTRIBUTES_QUERY, signal), attributeTable)}
      </Card>
      <Card title="Indexes">{show((signal) => ask<Index>(INDEXES_QUERY, signal), indexTable)}</Card>
      <Card title="Tablets" tools={chipLegend()}>
        {show(loadTablets, tabletTable)}
      </Card>
    </Page>
  );
}
