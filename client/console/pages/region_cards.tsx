// The regions with the round trips between them, and the placement of the tablespaces.
import { type Child, h } from "../base/dom";
import { capitalize, duration, UNKNOWN } from "../base/format";
import type { Cluster, Tablespace } from "../model/cluster";
import { listRegions, type Region, regionState, roundTripUs } from "../model/regions";
import { Badge, Card } from "../ui/parts";
import { type Column, Table } from "../ui/table";

const SURVIVAL_LABELS: Record<Tablespace["survives_now"], string> = {
  unavailable: "Unavailable",
  nothing: "No further loss",
  node: "A node",
  zone: "A zone",
  region: "A region",
};

function regionCard(cluster: Cluster): Child {
  const regions = listRegions(cluster);
  if (regions.length < 2) return null;
  const columns: Column<Region>[] = [
    { title: "Region", cell: ({ name }) => name },
    { title: "State", cell: (region) => <Badge {...regionState(region)} /> },
    {
      title: "Leaders",
      style: "number",
      cell: ({ nodes }) =>
        cluster.groups.filter(({ leader }) => nodes.some(({ id }) => id === leader)).length,
    },
    ...regions.map(
      (to): Column<Region> => ({
        title: `To ${to.name}`,
        style: "number wide",
        cell: (from) => {
          const us = roundTripUs(from, to);
          return us === undefined ? UNKNOWN : duration(us / 1000);
        },
      }),
    ),
  ];
  return (
    <Card title="Regions" note="The times are the shortest round trips between their nodes.">
      <Table columns={columns} rows={regions} />
    </Card>
  );
}

function tablespaceCard({ local }: Cluster): Child {
  if (!local.tablespaces || local.tablespaces.length < 2) return null;
  const columns: Column<Tablespace>[] = [
    { title: "Tablespace", cell: ({ name }) => name },
    { title: "Regions", cell: ({ regions }) => regions || "Any" },
    { title: "Leaders", style: "wide", cell: ({ leaders }) => leaders || "Any" },
    { title: "Read-only replicas", style: "wide", cell: (row) => row.read_regions || "None" },
    { title: "Survives", cell: (row) => SURVIVAL_LABELS[row.survives_now] },
    {
      title: "Policy",
      cell: ({ unmet }) =>
        unmet
          ? [<Badge label="Not met" tone="warning" />, <small>{capitalize(unmet)}</small>]
          : [<Badge label="Met" tone="good" />],
    },
  ];
  return (
    <Card title="Tablespaces" note="A tablespace says where the replicas of its tables are.">
      <Table columns={columns} rows={local.tablespaces} />
    </Card>
  );
}

export function regionCards(cluster: Cluster): Child {
  return [regionCard(cluster), tablespaceCard(cluster)];
}
