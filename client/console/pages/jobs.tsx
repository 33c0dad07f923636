// Long-running work: jobs, commands with their progress, replication, replica moves, and backups.
import { query } from "../base/api";
import { type Child, h } from "../base/dom";
import { capitalize, compact, dateTime, duration } from "../base/format";
import { Source } from "../base/source";
import type { BackupEvent, Cluster } from "../model/cluster";
import { STOP_TARGET_COLUMNS, type StopTarget } from "../model/sessions";
import { live, optional } from "../ui/live";
import { Card, Empty, Facts, Meter, Notice, Page } from "../ui/parts";
import { type Column, numberColumn, Table } from "../ui/table";
import type { Context } from "./context";
import { finishedJobs, loadJobs, unfinishedJobs } from "./job_list";
import { groupTable } from "./nodes";
import { loadSlots, slotCard } from "./slot_list";
import { StopButton } from "./stop_session";
import { loadSubscriptionErrors, subscriptionCard } from "./subscription_list";

const REFRESH_MS = 2_000;

interface Command extends StopTarget {
  node_id: number;
  datname: string;
  command: string;
  relname: string | null;
  phase: string | null;
  tuples_done: number | null;
  tuples_total: number | null;
  elapsed_ms: number | null;
}

function loadCommands(signal: AbortSignal): Promise<Command[]> {
  return query(
    `SELECT ${STOP_TARGET_COLUMNS},
            node_id, p.datname, command, relname, phase, tuples_done, tuples_total,
            date_part('epoch', clock_timestamp() - started) * 1000 AS elapsed_ms
     FROM cairn_stat_progress p JOIN pg_stat_activity USING (pid)
     WHERE command IS NOT NULL AND NOT EXISTS (SELECT FROM cairn_jobs j WHERE j.pid = p.pid)
     ORDER BY started, pid`,
    { signal },
  );
}

function progress({ tuples_done: done, tuples_total: total }: Command): Child {
  return total ? (
    <Meter share={(done ?? 0) / total}>
      {compact(done)} of {compact(total)} rows
    </Meter>
  ) : (
    `${compact(done)} rows`
  );
}

function commandTable(commands: Command[], reload: () => void): Child {
  if (!commands.length)
    return (
      <Empty icon="jobs" title="No other command is running">
        Commands such as CREATE INDEX, COPY and ANALYZE show their progress here.
      </Empty>
    );
  const nameOf = ({ command, relname }: Command): string =>
    [command, relname].filter(Boolean).join(" on ");
  const columns: Column<Command>[] = [
    {
      title: "Command",
      style: "fill",
      cell: (row) => [
        <strong>{nameOf(row)}</strong>,
        <small>
          Session {row.pid} in {row.datname} · node {row.node_id}
        </small>,
      ],
    },
    { title: "Phase", style: "wide", cell: (row) => row.phase },
    { title: "Progress", style: "number", cell: progress },
    numberColumn("Elapsed", "elapsed_ms", duration, "wide"),
    {
      title: "Actions",
      style: "number",
      cell: (row) =>
        row.may_stop && (
          <StopButton action="cancel" target={row} text={nameOf(row)} onDone={reload} />
        ),
    },
  ];
  return <Table columns={columns} rows={commands} />;
}

function moves({ groups }: Cluster): Child {
  const moving = groups.filter(({ coming }) => coming.length);
  if (moving.length) return groupTable(moving);
  return (
    <Empty icon="nodes" title="No replica is moving">
      Replicas move when a node joins, leaves or stays down.
    </Empty>
  );
}

function backups({ local: { backup } }: Cluster): Child {
  if (!backup?.schedule && !backup?.last_backup) {
    return (
      <Empty icon="warning" title="No backup is recorded">
        Set up regular backups with <code>cairnctl backup schedule DESTINATION</code>.
      </Empty>
    );
  }
  const describe = (event: BackupEvent | null): Child =>
    event ? [dateTime(event.time_us / 1000), <small>{event.text}</small>] : "None";
  const entries: [string, Child][] = [
    ["Schedule", backup.schedule ?? "None"],
    ["Last backup", describe(backup.last_backup)],
    ["Last verification", describe(backup.last_verified)],
    ["Last failure", describe(backup.last_failure)],
  ];
  return [
    backup.problem && <Notice tone="warning">{capitalize(backup.problem)}</Notice>,
    <Facts entries={entries} />,
  ];
}

export function jobsPage({ signal, cluster }: Context): JSX.Element {
  const jobs = new Source(signal, REFRESH_MS, loadJobs);
  const commands = new Source(signal, REFRESH_MS, loadCommands);
  return (
    <Page title="Jobs">
      {optional(signal, new Source(signal, REFRESH_MS, loadSubscriptionErrors), (errors) =>
        subscriptionCard(cluster.value?.local.subscriptions ?? [], errors),
      )}
      {optional(signal, new Source(signal, REFRESH_MS, loadSlots), slotCard)}
      {live(signal, jobs, (rows) => [
        <Card title="Unfinished jobs">{unfinishedJobs(rows, () => jobs.refresh())}</Card>,
        finishedJobs(rows),
      ])}
      <Card title="Other commands">
        {live(signal, commands, (rows) => commandTable(rows, () => commands.refresh()))}
      </Card>
      {live(signal, cluster, (value) => [
        <Card title="Replica moves">{moves(value)}</Card>,
        <Card title="Backups">{backups(value)}</Card>,
      ])}
    </Page>
  );
}
