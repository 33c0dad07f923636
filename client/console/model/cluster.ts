// The cluster's nodes and Raft groups, merged from the status page of each node. These pages need
// no quorum, so they can explain an outage during which SQL fails.
import { ApiError, get } from "../base/api";
import { groupBy, sum } from "../base/lists";

export interface Trouble {
  kind: string;
  text: string;
}

interface Member {
  id: number;
  alive: boolean;
  self: boolean;
  votes: boolean;
  leaving?: boolean;
  why?: string;
  region?: string;
  zone?: string;
  rpc: string;
  sql: string;
  http: string;
}

export interface Tablet {
  storage: number;
  shard: number;
  /** The position in a split shard, counted from 0. */
  range?: number;
  reads_per_second?: number;
  writes_per_second?: number;
  rows: number;
  bytes: number;
  database?: string;
  schema?: string;
  table?: string;
  index?: string;
}

/** One replica's view of its group. A summary has totals, and a full status has the tablets. */
interface GroupStatus {
  id: number;
  role: string;
  leader: number;
  term: number;
  committed: number;
  quarantined: boolean;
  replicas: number[];
  coming: number[];
  tablet_count?: number;
  bytes?: number;
  tablets?: Tablet[];
}

export interface BackupEvent {
  time_us: number;
  age_seconds: number;
  text: string;
}

export interface Subscription {
  id: number;
  name: string;
  database: string;
  state: "streaming" | "copying" | "lagging" | "disabled" | "failing" | "failed";
  errors: number;
  lag_seconds: number;
}

export interface Link {
  peer: number;
  state: "direct" | "relayed" | "blocked" | "down";
  round_trip_us: number;
  relays: number[];
}

/** The lists of regions are separated by commas. An empty one allows any region. */
export interface Tablespace {
  name: string;
  regions: string;
  leaders: string;
  read_regions: string;
  survives_now: "unavailable" | "nothing" | "node" | "zone" | "region";
  unmet: string;
}

export interface NodeStatus {
  node?: number;
  version: string;
  uptime_us: number;
  memory_bytes: number;
  cores: number;
  /** Whether the node reaches a majority of the voting nodes. */
  quorum?: boolean;
  troubles: Trouble[];
  warnings: Trouble[];
  /** Only the placement controller reports these. */
  unsplit_tables?: { name: string; reason: string }[];
  disk?: { free_bytes: number; total_bytes: number };
  /** A node of an older release does not report these figures. */
  storage?: Record<
    | "table_file_bytes"
    | "sorted_runs"
    | "sorted_runs_max"
    | "compaction_debt_bytes"
    | "dead_bytes"
    | "write_amplification"
    | "space_amplification"
    | "write_pressure"
    | "write_stall_us"
    | "oldest_snapshot_age_seconds",
    number
  >;
  memory?: {
    resident_bytes: number;
    limit_bytes: number;
    accounts: { name: string; description: string; bytes: number }[];
  };
  backup?: { schedule: string | null; problem: string | null } & Record<
    "last_backup" | "last_verified" | "last_failure",
    BackupEvent | null
  >;
  standby?: {
    role: "primary" | "standby" | "demoted";
    lag_seconds: number | null;
    delay_seconds: number;
    problem: string | null;
  };
  subscriptions?: Subscription[];
  nodes?: Member[];
  links?: Link[];
  tablespaces?: Tablespace[];
  /** A sentence that says what the loss of a region would stop. */
  region_loss?: string;
  /** The voting nodes are about to depend on one zone. */
  vote_change_risks_zone?: boolean;
  groups?: GroupStatus[];
  leaderless?: { id: number; replicas: number[]; tablets?: Omit<Tablet, "rows" | "bytes">[] }[];
}

export interface ClusterNode extends Member {
  /** The status is missing if the node did not answer. */
  status?: NodeStatus;
}

export interface Group {
  id: number;
  leader?: number;
  replicas: number[];
  /** The replicas whose node answers and whose data is intact. */
  usable: number[];
  /** The nodes to which the group is being copied. */
  coming: number[];
  tabletCount?: number;
  bytes?: number;
  tablets?: Tablet[];
}

export interface Cluster {
  local: NodeStatus;
  nodes: ClusterNode[];
  groups: Group[];
}

export function replicaOf(node: ClusterNode | undefined, group: number): GroupStatus | undefined {
  return node?.status?.groups?.find(({ id }) => id === group);
}

export function replicaBytes(replica: GroupStatus): number {
  return replica.bytes ?? sum(replica.tablets ?? [], (tablet) => tablet.bytes);
}

/** Returns the used share of a node's disk, or NaN if it is unknown. */
export function diskShare({ status }: ClusterNode): number {
  return status?.disk ? 1 - status.disk.free_bytes / status.disk.total_bytes : NaN;
}

function mergeGroup(reports: GroupStatus[], nodes: Map<number, ClusterNode>): Group {
  const newest = reports.reduce((a, b) =>
    b.term > a.term || (b.term === a.term && b.role === "leader") ? b : a,
  );
  const { id, leader, replicas, coming, tablets } = newest;
  const usable = replicas.filter((node) => replicaOf(nodes.get(node), id)?.quarantined === false);
  // The replicas in a region that is cut off can elect a leader, but it serves nothing.
  const reached = usable.filter((node) => nodes.get(node)?.status?.quorum !== false);
  const isLed = nodes.get(leader)?.status && reached.length > replicas.length / 2;
  return {
    id,
    leader: isLed ? leader : undefined,
    replicas,
    usable,
    coming,
    tablets,
    tabletCount: newest.tablet_count ?? tablets?.length,
    bytes: replicaBytes(newest),
  };
}

export function mergeGroups(nodes: ClusterNode[]): Group[] {
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const reports = groupBy(
    nodes.flatMap((node) => node.status?.groups ?? []),
    ({ id }) => id,
  );
  const groups = [...reports.values()].map((ofGroup) => mergeGroup(ofGroup, byId));
  // A group that has lost all its replicas appears only in the lists of leaderless groups.
  for (const { id, replicas, tablets } of nodes.flatMap((node) => node.status?.leaderless ?? [])) {
    if (groups.some((group) => group.id === id)) continue;
    const group: Group = { id, replicas, usable: [], coming: [] };
    if (tablets) group.tablets = tablets.map((tablet) => ({ ...tablet, rows: NaN, bytes: NaN }));
    groups.push(group);
  }
  return groups.sort((a, b) => a.id - b.id);
}

/** Asks all live nodes in parallel. Listing the tablets is slow if there are many tables. */
export async function loadCluster(signal: AbortSignal, withTablets = false): Promise<Cluster> {
  const local = await get<NodeStatus>(withTablets ? "status" : "status/of?0&summary", signal);
  const ask = async (member: Member): Promise<ClusterNode> => {
    if (member.self) return { ...member, status: local };
    if (!member.alive) return member;
    try {
      return {
        ...member,
        status: await get<NodeStatus>(
          `status/of?${member.id}${withTablets ? "" : "&summary"}`,
          signal,
        ),
      };
    } catch (cause) {
      // Only 503 is about the other node. Any other failure is one of the node that relays.
      if (!(cause instanceof ApiError) || cause.status !== 503) throw cause;
      return { ...member, why: cause.message };
    }
  };
  const nodes = await Promise.all((local.nodes ?? []).map(ask));
  return { local, nodes, groups: mergeGroups(nodes) };
}

/** Returns the address of a node's console. A wildcard host is replaced by the node's RPC host. */
export function consoleAddress(node: ClusterNode): string {
  const host = node.rpc.replace(/:\d+$/, "");
  return `${location.protocol}//${node.http.replace(/^(0\.0\.0\.0|\[::\])(?=:)/, host)}/`;
}
