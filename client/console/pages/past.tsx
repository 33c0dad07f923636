// The History page: what the cluster did and waited for in a chosen period.
import { type Child, h } from "../base/dom";
import { compact, dateTime, duration, integer } from "../base/format";
import { groupBy } from "../base/lists";
import { currentRoute, getParam, link, setParam } from "../base/route";
import { Source } from "../base/source";
import * as past from "../model/past";
import { barTimes, type Period, type Preset, PRESETS, readPeriod, spread } from "../model/period";
import { ChartView, Swatch } from "../ui/chart";
import { Choice, Search } from "../ui/controls";
import { live } from "../ui/live";
import { Badge, Card, Page } from "../ui/parts";
import { type Column, numberColumn, Table } from "../ui/table";
import type { Context } from "./context";
import {
  deadlockCard,
  describeActor,
  historyLink,
  periodLink,
  pileUpCards,
  recordedSql,
} from "./past_locks";

const REFRESH_MS = 30_000;
const ZOOM_BARS = 5;
/** The position of a type is its color. */
const WAIT_TYPES = ["IO", "CPU", "Admission", "Lock", "IPC", "Client", "Timeout"];
const CATEGORIES = {
  main: "Main",
  node: "Nodes",
  leader: "Leaders",
  membership: "Members",
  health: "Health",
  schema: "Schema",
  setting: "Settings",
  job: "Jobs",
};
type Category = keyof typeof CATEGORIES;

function chosenPeriod(): Period {
  return readPeriod(currentRoute().params, Date.now());
}

function colorOf(type: string): number {
  return WAIT_TYPES.includes(type) ? WAIT_TYPES.indexOf(type) : WAIT_TYPES.length;
}

function timeInput(label: string, time: number): HTMLInputElement {
  const local = new Date(time - new Date(time).getTimezoneOffset() * 60_000);
  const value = local.toISOString().slice(0, 19);
  return (
    <input type="datetime-local" step="1" required aria-label={label} value={value} />
  ) as HTMLInputElement;
}

function periodPicker({ from, to, preset }: Period): JSX.Element {
  const [start, end] = [timeInput("From", from), timeInput("To", to)];
  const show = (): void => {
    const [first, last] = [Date.parse(start.value), Date.parse(end.value)];
    end.setCustomValidity(first >= last ? "The end must be after the start." : "");
    if (start.reportValidity() && end.reportValidity()) location.hash = periodLink(first, last);
  };
  const choose = (period: Preset): void => {
    location.hash = historyLink({ period });
  };
  return (
    <div class="period">
      <Choice label="Period" options={PRESETS} value={preset} onChange={choose} />
      {start} to {end}
      <button onclick={show}>Show</button>
    </div>
  );
}

function loadCard(signal: AbortSignal, source: Source<past.Load>): JSX.Element {
  const onPick = (time: number): void => {
    const reach = ZOOM_BARS * chosenPeriod().step;
    location.hash = periodLink(time - reach, time + reach);
  };
  const label = "Active sessions";
  const style = { label, format: compact, isStacked: true, onPick };
  const chart = new ChartView(signal, { ...style, type: "bar" });
  source.watch(() => {
    if (!source.value) return;
    const { period, spans } = source.value;
    const series = [...groupBy(spans, ({ type }) => type)].map(([type, ofType]) => ({
      label: type,
      color: colorOf(type),
      values: spread(period, ofType),
    }));
    chart.show({ x: barTimes(period), series });
  });
  return (
    <Card title={label} note="The average number, by what they waited for. Click a bar to zoom in.">
      {chart.element}
    </Card>
  );
}

const WAITING_COLUMNS: Column<past.Waiting>[] = [
  { title: "Statement", style: "fill", cell: ({ query }) => recordedSql(query) },
  {
    title: "Wait",
    cell: ({ type, event }) => (
      <div>
        <Swatch color={colorOf(type)} /> {type}
        <small>{event}</small>
      </div>
    ),
  },
  numberColumn("Time", "ms", duration),
];

const STATEMENT_COLUMNS: Column<past.PastStatement>[] = [
  {
    title: "Statement",
    style: "fill",
    cell: ({ id, database, role, query }) =>
      query ? (
        <a class="plain" href={link("statement", { id, database, role })}>
          {recordedSql(query)}
        </a>
      ) : (
        <p class="muted" title={`Query ID ${id}`}>
          A statement whose text was removed from the statistics
        </p>
      ),
  },
  numberColumn("Calls", "calls", compact),
  numberColumn("Time", "ms", duration),
];

const EVENT_COLUMNS: Column<past.PastEvent>[] = [
  { title: "Time", cell: (row) => <span title={row.exact_time}>{dateTime(row.event_time)}</span> },
  { title: "Node", style: "wide", cell: (row) => `n${row.node_id}` },
  {
    title: "Event",
    style: "wide",
    cell: ({ event, severity }) => (
      <Badge label={event.replace(/_/g, " ")} tone={event === "dropped" ? "warning" : severity} />
    ),
  },
  {
    title: "What happened",
    style: "fill",
    cell: (row) => [
      <p>
        {row.detail} <strong>{row.object}</strong>
      </p>,
      row.query && recordedSql(row.query),
      row.usename && (
        <small>
          {describeActor(row)} · committed at {row.exact_time}
        </small>
      ),
    ],
  },
];

function tableOf<Row>(columns: Column<Row>[], rows: Row[]): JSX.Element {
  if (rows.length) return <Table columns={columns} rows={rows} />;
  return <footer class="pager muted">Nothing was recorded in this period.</footer>;
}

function chosenCategory(): Category {
  const keys = Object.keys(CATEGORIES) as Category[];
  return keys.find((key) => key === getParam("events")) ?? "main";
}

function eventsCard(signal: AbortSignal, source: Source<past.PastEvent[]>): JSX.Element {
  const reload = (): void => void source.refresh();
  const choose = (category: Category): void => {
    setParam("events", category);
    source.restart();
  };
  const tools = (
    <div class="period">
      <Choice label="Category" options={CATEGORIES} value={chosenCategory()} onChange={choose} />
      <Search label="Search events" onChange={reload} />
    </div>
  );
  const render = (rows: past.PastEvent[]): Child => [
    !rows.length && getParam("search") ? (
      <footer class="pager muted">No event of this category and period matches.</footer>
    ) : (
      tableOf(EVENT_COLUMNS, rows)
    ),
    (rows[0]?.total ?? 0) > rows.length && (
      <footer class="pager muted">
        These are the latest of {integer(rows[0]?.total)} events. Search, or shorten the period.
      </footer>
    ),
  ];
  return (
    <Card title="Events" tools={tools}>
      {live(signal, source, render)}
    </Card>
  );
}

export function historyPage({ signal }: Context): JSX.Element {
  const period = chosenPeriod();
  function follow<T>(load: (request: AbortSignal, during: Period) => Promise<T>): Source<T> {
    const intervalMs = period.preset ? REFRESH_MS : 0;
    return new Source(signal, intervalMs, (request) => load(request, chosenPeriod()));
  }
  const load = follow(past.loadLoad);
  const events = follow((request, during) =>
    past.loadEvents(request, during, chosenCategory(), getParam("search")),
  );
  const content = (
    <div class="stack">
      {loadCard(signal, load)}
      {live(signal, follow(past.loadPileUps), pileUpCards)}
      {live(signal, follow(past.loadDeadlocks), deadlockCard)}
      <div class="halves">
        <Card title="Where the time went" note="From samples of the running statements">
          {live(signal, follow(past.loadWaiting), (rows) => tableOf(WAITING_COLUMNS, rows))}
        </Card>
        <Card title="Busiest statements" note="Completed calls, by their total time">
          {live(signal, follow(past.loadStatements), (rows) => tableOf(STATEMENT_COLUMNS, rows))}
        </Card>
      </div>
      {eventsCard(signal, events)}
    </div>
  );
  load.watch(() => (content.hidden = Boolean(load.error && !load.value)));
  return (
    <Page title="History" note="All nodes, in your local time" tools={periodPicker(period)}>
      <div class="errors-only">{live(signal, load, () => null)}</div>
      {content}
    </Page>
  );
}
