// Groups the nodes of a cluster by region.
import { groupBy } from "../base/lists";
import type { Cluster, ClusterNode } from "./cluster";
import type { State } from "./health";

export interface Region {
  name: string;
  nodes: ClusterNode[];
}

export function listRegions({ nodes }: Cluster): Region[] {
  return [...groupBy(nodes, ({ region }) => region)].flatMap(([name, members]) =>
    name ? [{ name, nodes: members }] : [],
  );
}

export function regionState({ nodes }: Region): State {
  const up = nodes.filter(({ status }) => status).length;
  const label = `${up} of ${nodes.length} up`;
  if (up === nodes.length) return { label, tone: "good" };
  return { label, tone: up ? "warning" : "critical" };
}

/** Returns the shortest round trip from a node of one region to a node of the other. */
export function roundTripUs(from: Region, to: Region): number | undefined {
  const times = from.nodes
    .flatMap(({ status }) => status?.links ?? [])
    .filter(({ peer, round_trip_us: us }) => us > 0 && to.nodes.some(({ id }) => id === peer))
    .map(({ round_trip_us: us }) => us);
  return times.length ? Math.min(...times) : undefined;
}
