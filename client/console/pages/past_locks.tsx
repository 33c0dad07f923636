// The lock pile-ups and the deadlocks on the History page.
import { type Child, h } from "../base/dom";
import { dateTime, duration, integer, plural } from "../base/format";
import { groupBy } from "../base/lists";
import { getParam, link } from "../base/route";
import type { Actor, Blocked, DeadlockMember } from "../model/past";
import { Badge, Card, Notice } from "../ui/parts";
import { Sql } from "../ui/sql_text";
import { type Column, numberColumn, Table } from "../ui/table";

const MARGIN_MS = 10_000;

/** Returns the address of the History page for another period, with the same filter of events. */
export function historyLink(period: Record<string, string>): string {
  const filter = ["events", "search"].filter(getParam).map((name) => [name, getParam(name)]);
  return link("history", { ...period, ...Object.fromEntries(filter) });
}

export function periodLink(from: number, to: number): string {
  return historyLink({ from: new Date(from).toISOString(), to: new Date(to).toISOString() });
}

export function describeActor({ usename, datname, application_name: application }: Actor): string {
  return [datname ? `${usename} in ${datname}` : usename, application].filter(Boolean).join(" · ");
}

export function recordedSql(text: string | null): JSX.Element {
  return text ? <Sql text={text} isBrief /> : <p class="muted">The text was not recorded.</p>;
}

function describeLock({ wait_event: event, mode, relname, behind }: Blocked): string {
  const lock =
    event === "advisory" ? "an advisory lock" : mode.startsWith("For ") ? "a row lock" : mode;
  const ahead = behind && behind.length > 60 ? `${behind.slice(0, 60)}…` : behind;
  const queue = ahead === null ? "" : `, behind ${ahead || "another waiter"}`;
  return `waited for ${lock}${relname ? ` on ${relname}` : ""}${queue}`;
}

const BLOCKED_COLUMNS: Column<Blocked>[] = [
  {
    title: "Blocked statements",
    style: "fill",
    cell: (row) => (
      <div class={row.behind === null ? "" : "branch"} css={{ "--depth": "1" }}>
        {recordedSql(row.query)}
        <small>
          {describeActor(row)} · {describeLock(row)}
        </small>
      </div>
    ),
  },
  numberColumn("Sessions", "sessions", integer, "wide"),
  numberColumn("Waited", "ms", duration),
];

function describeRoot(row: Blocked): Child {
  if (!row.root_pid) return "A prepared transaction held the lock. See pg_prepared_xacts.";
  if (!row.root_state) return `Node ${row.root_node} did not describe the session.`;
  const facts = [
    `Role ${row.root_usename}`,
    row.root_application_name && `application ${row.root_application_name}`,
    `node ${row.root_node}`,
    row.root_xact_start && `transaction open since ${dateTime(row.root_xact_start)}`,
  ];
  return [
    <strong>
      The root of the chain was {row.root_state}.{" "}
      {row.root_state === "active" ? "It ran:" : "Its last statement was:"}
    </strong>,
    recordedSql(row.root_query),
    <small>{facts.filter(Boolean).join(" · ")}</small>,
  ];
}

/** Puts each statement below the one that it queued behind. */
function arrange(rows: Blocked[]): Blocked[] {
  const ordered = new Set<Blocked>();
  const add = (row: Blocked): void => {
    if (ordered.has(row)) return;
    ordered.add(row);
    rows.filter(({ behind }) => behind && behind === row.query).forEach(add);
  };
  rows.forEach(add);
  return [...ordered];
}

function pileUpCard(rows: Blocked[]): Child {
  const [root] = rows;
  if (!root) return null;
  const name = root.root_pid ? `Session ${root.root_pid}` : "A prepared transaction";
  const zoom = (): void => {
    const [began, ended] = [Date.parse(root.began), Date.parse(root.ended)];
    location.hash = periodLink(began - MARGIN_MS, ended + MARGIN_MS);
  };
  return (
    <Card
      title={`${name} blocked ${plural(root.all_sessions, "session")}`}
      note={`${dateTime(root.began)} to ${dateTime(root.ended)} · ${duration(root.all_ms)} of waiting in total`}
      tools={<button onclick={zoom}>Zoom in</button>}
    >
      <Notice tone="warning">{describeRoot(root)}</Notice>
      <Table columns={BLOCKED_COLUMNS} rows={arrange(rows)} />
    </Card>
  );
}

export function pileUpCards(rows: Blocked[]): Child {
  if (!rows.length) return <Notice tone="good">No sample found a blocked statement.</Notice>;
  return [...groupBy(rows, ({ rank }) => rank).values()].map(pileUpCard);
}

const DEADLOCK_COLUMNS: Column<DeadlockMember>[] = [
  {
    title: "Time",
    style: "wide",
    cell: (row) => row.pid === row.victim_pid && dateTime(row.event_time),
  },
  {
    title: "Statement",
    style: "fill",
    cell: (row) => [
      recordedSql(row.query),
      <small>
        {describeActor(row)} · session {row.pid} waited for session {row.blocking_pid}
      </small>,
    ],
  },
  {
    title: "Outcome",
    cell: (row) =>
      row.pid === row.victim_pid ? (
        <Badge label="Aborted" tone="critical" />
      ) : (
        <Badge label="Continued" tone="neutral" />
      ),
  },
];

export function deadlockCard(rows: DeadlockMember[]): Child {
  return (
    rows[0] && (
      <Card title={plural(rows[0].total, "deadlock")} note="The latest, with all their sessions">
        <Table columns={DEADLOCK_COLUMNS} rows={rows} />
      </Card>
    )
  );
}
