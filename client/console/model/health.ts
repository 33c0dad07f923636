// Judges a cluster: its state, and the failures that it would survive. The states and the rules for
// survival are those of cairnctl status (client/cairnctl/cairnctl_survival.c).
import { capitalize, plural } from "../base/format";
import type { Cluster, ClusterNode, Group } from "./cluster";

export type Tone = "good" | "info" | "warning" | "critical" | "neutral";

export interface State {
  label: string;
  tone: Tone;
}

/** The titles of the warnings that concern the whole cluster. Every node repeats them. */
export const CLUSTER_WARNINGS: Record<string, string> = {
  backup: "Backups",
  replication: "Replication",
  standby: "Standby",
  placement: "Placement",
};

export function nodeState({ status, leaving }: ClusterNode): State {
  if (!status) return { label: "Not answering", tone: "critical" };
  const problem = status.troubles[0] ?? status.warnings.find(({ kind }) => !CLUSTER_WARNINGS[kind]);
  if (leaving) return { label: "Leaving", tone: "info" };
  if (problem) return { label: problem.kind.replace(/_/g, " "), tone: "warning" };
  return { label: "Live", tone: "good" };
}

export function groupState({ replicas, usable, leader, coming }: Group): State {
  if (usable.length <= replicas.length / 2) return { label: "No quorum", tone: "critical" };
  if (!leader) return { label: "No leader", tone: "critical" };
  if (coming.length) return { label: `Copying to node ${coming.join(", ")}`, tone: "info" };
  if (usable.length < replicas.length) return { label: "Under-replicated", tone: "warning" };
  return { label: "Replicated", tone: "good" };
}

function nameNodes(nodes: ClusterNode[], singular: string, several: string): string {
  const ids = nodes.map(({ id }) => id).join(", ");
  return nodes.length === 1 ? `Node ${ids} ${singular}` : `Nodes ${ids} ${several}`;
}

function isRefusing({ status }: ClusterNode): boolean {
  const partial = ["damage", "draining", "icu"];
  return status?.troubles.some(({ kind }) => !partial.includes(kind)) ?? false;
}

function nameLink(a: number, b: number): string {
  return `${Math.min(a, b)} and ${Math.max(a, b)}`;
}

/** Returns the pairs of running nodes without a direct link, as texts such as "1 and 2". */
function brokenLinks(nodes: ClusterNode[]): Set<string> {
  return new Set(
    nodes.flatMap(({ id, status }) =>
      (status?.links ?? [])
        .filter(({ state }) => state === "relayed" || state === "blocked")
        .map(({ peer }) => nameLink(id, peer)),
    ),
  );
}

function findCause({ nodes, groups }: Cluster): string | undefined {
  const silent = nodes.filter(({ status }) => !status);
  const troubled = nodes.filter(({ status }) => status?.troubles.length);
  if (silent.length) return nameNodes(silent, "is not answering", "are not answering");
  if (troubled.length) return nameNodes(troubled, "has a problem", "have problems");
  const broken = [...brokenLinks(nodes)];
  if (broken.length > 1) return `${broken.length} links between nodes are broken`;
  if (broken.length) return `The link between nodes ${broken.join()} is broken`;
  if (groups.some(({ leader }) => !leader)) return "An election is in progress";
  if (groups.some((group) => groupState(group).tone !== "good")) return "Replicas are being copied";
  return undefined;
}

export function judge(cluster: Cluster): State & { sentence: string } {
  const { nodes, groups } = cluster;
  const unavailable: State = { label: "Unavailable", tone: "critical" };
  if (!groups.length) return { ...unavailable, sentence: "This node has no replicas yet." };
  const cause = findCause(cluster);
  const lost = groups.filter(({ leader }) => !leader).length;
  if (lost)
    return {
      ...unavailable,
      sentence: `${cause}, and ${lost} of ${plural(groups.length, "Raft group")} cannot serve.`,
    };
  if (nodes.filter(isRefusing).length >= nodes.length / 2)
    return { ...unavailable, sentence: `${cause}, and too few nodes can serve.` };
  if (cause)
    return { label: "Degraded", tone: "warning", sentence: `${cause}, but all data is served.` };
  const sentence =
    nodes.length === 1
      ? "The node is up and serves all data."
      : `All ${nodes.length} nodes are up, and every replica is in place.`;
  return { label: "Healthy", tone: "good", sentence };
}

/** Returns the IDs in the connected part of the nodes that has the most votes. */
function findServing(nodes: ClusterNode[]): Set<number> {
  const broken = brokenLinks(nodes);
  const unvisited = new Set(nodes);
  const countVotes = (part: ClusterNode[]): number => part.filter(({ votes }) => votes).length;
  let best: ClusterNode[] = [];
  for (const first of unvisited) {
    const part = [first];
    unvisited.delete(first);
    for (const { id } of part) {
      const reached = [...unvisited].filter((other) => !broken.has(nameLink(id, other.id)));
      for (const other of reached) unvisited.delete(other);
      part.push(...reached);
    }
    if (countVotes(part) >= countVotes(best)) best = part;
  }
  return new Set(best.map(({ id }) => id));
}

/** Returns how many more nodes may fail after some are lost. It is negative without a quorum. */
function margin({ nodes, groups }: Cluster, isLost?: (node: ClusterNode) => boolean): number {
  const remaining = findServing(nodes.filter((node) => node.status && !isLost?.(node)));
  const spare = (all: number[], usable: number[]): number =>
    usable.filter((id) => remaining.has(id)).length - Math.floor(all.length / 2) - 1;
  const voters = nodes.filter(({ votes }) => votes).map(({ id }) => id);
  return Math.min(
    spare(voters, voters),
    ...groups.map(({ replicas, usable }) => spare(replicas, usable)),
  );
}

/** Zones of different regions are different zones, even if they have the same name. */
export function zoneKey({ region, zone }: ClusterNode): string {
  return `${region ?? ""}/${zone ?? ""}`;
}

function describeNodeLoss(cluster: Cluster): string {
  const spare = margin(cluster);
  if (spare < 0) return "The cluster may have lost a quorum. Start the missing nodes.";
  if (spare === 0) {
    return `The cluster may not survive the loss of ${cluster.nodes.every(({ status }) => status) ? "a" : "another"} node.`;
  }
  // With broken links, only single losses are examined.
  const isRelayed = brokenLinks(cluster.nodes).size > 0;
  const relay = cluster.nodes.find(
    (lost) => isRelayed && margin(cluster, (node) => node === lost) < 0,
  );
  if (relay)
    return `The cluster would not survive the loss of node ${relay.id}, which relays for others.`;
  const text = `The cluster survives the loss of any ${spare === 1 || isRelayed ? "one node" : `${spare} nodes`}`;
  if (!cluster.nodes.some(({ zone }) => zone)) return `${text}.`;
  const survivesZone = new Map(
    [...new Set(cluster.nodes.map(zoneKey))].map((zone) => [
      zone,
      margin(cluster, (node) => zoneKey(node) === zone) >= 0,
    ]),
  );
  const weak = cluster.nodes.find((node) =>
    node.zone ? !survivesZone.get(zoneKey(node)) : !node.leaving,
  );
  if (!weak && cluster.local.vote_change_risks_zone)
    return `${text}, but not of every zone while the voting nodes change.`;
  if (!weak) return `${text}, or of any one zone.`;
  return weak.zone
    ? `${text}, but not of zone ${weak.zone}.`
    : `${text}; node ${weak.id} has no zone.`;
}

export function describeSurvival(cluster: Cluster): string {
  const regionLoss = cluster.local.region_loss;
  return describeNodeLoss(cluster) + (regionLoss ? ` ${capitalize(regionLoss)}.` : "");
}
