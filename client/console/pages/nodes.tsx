// The list of nodes with the placement of replicas, and the page of one node.
import { type Child, h } from "../base/dom";
import { bytes, capitalize, duration, integer, percent, UNKNOWN } from "../base/format";
import { sum } from "../base/lists";
import { getParam, link } from "../base/route";
import { Source } from "../base/source";
import {
  type Cluster,
  type ClusterNode,
  consoleAddress,
  diskShare,
  type Group,
  type Link,
  replicaBytes,
} from "../model/cluster";
import { describeSurvival, groupState, nodeState } from "../model/health";
import { Swatch } from "../ui/chart";
import { live, optional } from "../ui/live";
import { Badge, Card, Empty, Facts, Meter, Notice, Page } from "../ui/parts";
import { type Column, Table } from "../ui/table";
import type { Context } from "./context";
import { historyCharts } from "./history";
import { loadCard, loadPlan } from "./load_card";
import { regionCards } from "./region_cards";

const SYSTEM_GROUP = 1;
const LOW_DISK_SHARE = 0.9;
const PLAN_REFRESH_MS = 10_000;

function diskMeter(node: ClusterNode): Child {
  const share = diskShare(node);
  if (!node.status?.disk) return UNKNOWN;
  return (
    <Meter share={share} tone={share >= LOW_DISK_SHARE ? "critical" : "info"}>
      {percent(100 * share)} of {bytes(node.status.disk.total_bytes)}
    </Meter>
  );
}

function nodeTable({ nodes, groups }: Cluster): JSX.Element {
  const columns: Column<ClusterNode>[] = [
    {
      title: "Node",
      cell: ({ id, sql }) => [
        <a href={link("node", { id })}>
          <Swatch color={id - 1} />
          Node {id}
        </a>,
        <small>{sql}</small>,
      ],
    },
    { title: "State", cell: (node) => <Badge {...nodeState(node)} /> },
    {
      title: "Zone",
      style: "wide",
      cell: ({ zone, region }) => [zone ?? UNKNOWN, region && <small>{region}</small>],
    },
    {
      title: "Uptime",
      style: "number wide",
      cell: ({ status }) => duration(status && status.uptime_us / 1000),
    },
    {
      title: "Replicas",
      style: "number wide",
      cell: ({ id }) => groups.filter(({ replicas }) => replicas.includes(id)).length,
    },
    {
      title: "Leaders",
      style: "number",
      cell: ({ id }) => groups.filter(({ leader }) => leader === id).length,
    },
    {
      title: "Data",
      style: "number wide",
      cell: ({ status }) => bytes(status?.groups && sum(status.groups, replicaBytes)),
    },
    { title: "Memory", style: "number wide", cell: ({ status }) => bytes(status?.memory_bytes) },
    { title: "Disk", style: "number wide", cell: diskMeter },
    { title: "Version", style: "number wide", cell: ({ status }) => status?.version ?? UNKNOWN },
  ];
  return <Table columns={columns} rows={nodes} />;
}

export function replicaChips({ replicas, coming, usable, leader }: Group): Child {
  const roleOf = (id: number): string => {
    if (coming.includes(id)) return "incoming";
    if (!usable.includes(id)) return "missing";
    return id === leader ? "leader" : "follower";
  };
  return [...new Set([...replicas, ...coming])]
    .sort((a, b) => a - b)
    .map((id) => (
      <a
        class={`chip ${roleOf(id)}`}
        href={link("node", { id })}
        aria-label={`Node ${id}, ${roleOf(id)}`}
      >
        n{id}
      </a>
    ));
}

export function chipLegend(): JSX.Element {
  return (
    <span>
      {["leader", "follower", "incoming", "missing"].map((role) => (
        <span class={`chip ${role}`}>{role}</span>
      ))}
    </span>
  );
}

export function groupTable(groups: Group[]): JSX.Element {
  const columns: Column<Group>[] = [
    {
      title: "Group",
      cell: ({ id }) => [id, id === SYSTEM_GROUP && <span class="muted wide"> · catalog</span>],
    },
    { title: "Replicas", cell: replicaChips },
    { title: "State", cell: (group) => <Badge {...groupState(group)} /> },
    { title: "Tablets", style: "number wide", cell: (group) => integer(group.tabletCount) },
    { title: "Size", style: "number wide", cell: (group) => bytes(group.bytes) },
  ];
  const isGood = (group: Group): number => Number(groupState(group).tone === "good");
  return <Table columns={columns} rows={[...groups].sort((a, b) => isGood(a) - isGood(b))} />;
}

function groupCard(groups: Group[]): JSX.Element {
  return (
    <Card
      title="Raft groups"
      note="Each group replicates a share of the tables."
      tools={chipLegend()}
    >
      {groupTable(groups)}
    </Card>
  );
}

export function nodesPage({ signal, cluster }: Context): JSX.Element {
  return (
    <Page title="Nodes" note={optional(signal, cluster, describeSurvival)}>
      {live(signal, cluster, (value) => [
        <section class="card">{nodeTable(value)}</section>,
        regionCards(value),
        groupCard(value.groups),
      ])}
      {optional(signal, new Source(signal, PLAN_REFRESH_MS, loadPlan), loadCard)}
    </Page>
  );
}

/** The advice is that of cairnctl status. A replacement changes the membership, so it needs quorums. */
function adviseOnLoss({ nodes, groups }: Cluster, id: number): Child {
  const voters = nodes.filter(({ votes }) => votes);
  if (2 * voters.filter(({ status }) => status).length <= voters.length)
    return [
      "No majority of the nodes is up, so start the others. If they are lost for good, see ",
      <code>--recover</code>,
      " in ",
      <code>cairnd --help</code>,
      ". Nodes that are only cut off from here may still be serving, so check them first.",
    ];
  if (groups.some(({ usable, replicas }) => 2 * usable.length <= replicas.length))
    return [
      "A Raft group has lost its majority. If its nodes are lost for good, run ",
      <code>cairnctl group recover</code>,
      " first.",
    ];
  return ["If it is lost for good, run ", <code>cairnctl node replace {id}</code>, "."];
}

function problems(cluster: Cluster, { id, status, why }: ClusterNode): Child {
  if (status) {
    return [
      status.troubles.map(({ text }) => <Notice tone="critical">{capitalize(text)}</Notice>),
      status.warnings.map(({ text }) => <Notice tone="warning">{capitalize(text)}</Notice>),
    ];
  }
  return (
    <Notice tone="critical">
      <strong>
        Node {id} is not answering{why ? `: ${why}` : "."}
      </strong>
      <p>
        {why?.includes("refused")
          ? "Its machine is reachable, but cairnd is not running there."
          : "Its process may be frozen, or its disk, machine or network may have failed."}{" "}
        The node catches up by itself when it returns. {adviseOnLoss(cluster, id)}
      </p>
    </Notice>
  );
}

function nodeDetails(node: ClusterNode): JSX.Element {
  const { status } = node;
  const entries: [string, Child][] = [
    ["State", <Badge {...nodeState(node)} />],
    ["Region", node.region ?? UNKNOWN],
    ["Zone", node.zone ?? UNKNOWN],
    ["SQL address", node.sql],
    ["RPC address", node.rpc],
    ["Console", <a href={consoleAddress(node)}>{node.http}</a>],
    ["Version", status?.version ?? UNKNOWN],
    ["Uptime", duration(status && status.uptime_us / 1000)],
    ["Cores", integer(status?.cores)],
    ["Memory", bytes(status?.memory_bytes)],
    ["Disk", diskMeter(node)],
  ];
  return (
    <section class="card">
      <Facts entries={entries} />
    </section>
  );
}

function storageCard({ status }: ClusterNode): Child {
  if (!status?.storage) return null;
  const { storage } = status;
  const entries: [string, Child][] = [
    ["Table files", bytes(storage.table_file_bytes)],
    ["Dead rows (estimate)", bytes(storage.dead_bytes)],
    ["Space amplification", `${storage.space_amplification.toFixed(2)}×`],
    ["Write amplification", `${storage.write_amplification.toFixed(1)}×`],
    ["Oldest snapshot", duration(1000 * storage.oldest_snapshot_age_seconds)],
    ["Sorted runs", integer(storage.sorted_runs)],
    ["Most runs in a tablet", integer(storage.sorted_runs_max)],
    ["Compaction debt", bytes(storage.compaction_debt_bytes)],
    ["Write pressure", percent(storage.write_pressure)],
    ["Write stalls", duration(storage.write_stall_us / 1000)],
  ];
  return (
    <Card title="Storage" note="Write amplification and stalls count from the node's start.">
      <Facts entries={entries} />
    </Card>
  );
}

function linkCard({ status }: ClusterNode): Child {
  if (!status?.links?.length) return null;
  const tones = {
    direct: "good",
    relayed: "warning",
    blocked: "critical",
    down: "critical",
  } as const;
  const columns: Column<Link>[] = [
    { title: "To", cell: ({ peer }) => <a href={link("node", { id: peer })}>Node {peer}</a> },
    {
      title: "State",
      cell: ({ state }) => <Badge label={capitalize(state)} tone={tones[state]} />,
    },
    { title: "Relays", cell: ({ relays }) => relays.map((id) => `n${id}`).join(", ") || "None" },
    {
      title: "Round trip",
      style: "number",
      cell: (row) => (row.round_trip_us ? duration(row.round_trip_us / 1000) : UNKNOWN),
    },
  ];
  return (
    <Card title="Links" note="Other nodes relay the traffic of a broken link.">
      <Table columns={columns} rows={status.links} />
    </Card>
  );
}

function memoryCard({ status }: ClusterNode): Child {
  if (!status?.memory?.limit_bytes) return null;
  const { accounts, resident_bytes: resident, limit_bytes: limit } = status.memory;
  const columns: Column<(typeof accounts)[number]>[] = [
    { title: "Account", cell: ({ name }) => name },
    { title: "Holds", style: "wide", cell: ({ description }) => description },
    {
      title: "Size",
      style: "number",
      cell: (account) => (
        <Meter share={account.bytes / limit} tone="info">
          {bytes(account.bytes)}
        </Meter>
      ),
    },
  ];
  const rows = accounts.filter((account) => account.bytes > 0).sort((a, b) => b.bytes - a.bytes);
  return (
    <Card title="Memory accounts" note={`The node uses ${bytes(resident)} of ${bytes(limit)}.`}>
      <Table columns={columns} rows={rows} />
    </Card>
  );
}

export function nodePage({ signal, cluster }: Context): JSX.Element {
  const id = Number(getParam("id")) || 0;
  const render = (value: Cluster): Child => {
    const node = value.nodes.find((candidate) => candidate.id === id);
    return node ? (
      [problems(value, node), [nodeDetails, linkCard, storageCard, memoryCard].map((card) => card(node))]
    ) : (
      <Empty icon="nodes" title="There is no such node">
        It may have been decommissioned.
      </Empty>
    );
  };
  return (
    <Page title={`Node ${id}`} note={<a href={link("nodes")}>← All nodes</a>}>
      {live(signal, cluster, render)}
      {optional(signal, cluster, ({ groups }) =>
        groupCard(groups.filter(({ replicas, coming }) => [...replicas, ...coming].includes(id))),
      )}
      {historyCharts(signal, id)}
    </Page>
  );
}
