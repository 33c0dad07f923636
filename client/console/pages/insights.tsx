// The insights, each with its advice and evidence.
import { type Child, h } from "../base/dom";
import { bytes, capitalize, compact, dateTime, duration, UNKNOWN } from "../base/format";
import { getParam, link } from "../base/route";
import type { Insight } from "../model/insights";
import { live } from "../ui/live";
import { Badge, Card, Empty, Facts, Page } from "../ui/parts";
import { Sql } from "../ui/sql_text";
import { PAGE_ROWS, Pager, Table } from "../ui/table";
import type { Context } from "./context";

const TITLES: Record<string, string> = {
  disk_filling: "Disk filling up",
  statement_slower: "Slower statement",
  role_new_address: "Login from a new address",
  role_new_statements: "New kinds of statements",
  role_reads_more: "Unusually large reads",
};

function words(name: string): string {
  return capitalize(name.replace("planid", "plan ID").replace(/_+/g, " ").trim());
}

export function insightTitle(kind: string): string {
  return TITLES[kind] ?? words(kind);
}

/** The name of a number contains its unit, such as free_bytes or mean_ms. */
function evidenceEntry(name: string, value: unknown): [string, Child] {
  if (typeof value !== "number") return [words(name), String(value ?? UNKNOWN)];
  const [unit] = /(^|_)(bytes|ms)(?=_|$)/.exec(name) ?? [];
  if (!unit) return [words(name), compact(value)];
  return [
    words(name.replace(unit, "")) || "Size",
    unit.endsWith("ms") ? duration(value) : bytes(value),
  ];
}

/** Pairs of values, such as calls_before and calls_now, become the columns of a table. */
function evidenceView({ query: text, ...facts }: Record<string, unknown>): Child {
  const names = Object.keys(facts).sort();
  const paired = names.flatMap((name) => /^(.*)_before$/.exec(name)?.[1] ?? []);
  const single = names.filter((name) => !paired.includes(name.replace(/_(before|now)$/, "")));
  const columns = paired.map((name) => ({
    title: evidenceEntry(name, facts[`${name}_now`])[0],
    style: "number",
    cell: (period: string) => evidenceEntry(name, facts[`${name}_${period}`])[1],
  }));
  return [
    typeof text === "string" && (
      <div class="code">
        <Sql text={text} />
      </div>
    ),
    paired.length > 0 && (
      <Table
        columns={[{ title: "Period", cell: capitalize }, ...columns]}
        rows={["before", "now"]}
      />
    ),
    <Facts entries={single.map((name) => evidenceEntry(name, facts[name]))} />,
  ];
}

/** Advice may end with a statement, which the user can take to the editor. */
function adviceView(advice: string, database: string | null): JSX.Element {
  const [, lead = advice, text] = /^(.*? run )((?:CREATE|DROP) INDEX .*;)$/s.exec(advice) ?? [];
  return (
    <p>
      <strong>What to do:</strong> {lead}
      {text && [
        <Sql text={text} />,
        " ",
        database && <a href={link("sql", { database, text })}>Open in the editor</a>,
      ]}
    </p>
  );
}

export function insightCard(insight: Insight, tools?: Child): JSX.Element {
  const { kind, severity, summary, advice, since, database, evidence } = insight;
  const title = [insightTitle(kind), " ", <Badge tone={severity} label={severity} />];
  const note = [database && `Database ${database}`, since && `since ${dateTime(since)}`];
  return (
    <Card title={title} note={capitalize(note.filter(Boolean).join(", "))} tools={tools}>
      <div class="prose">
        <p>{summary}</p>
        {advice && adviceView(advice, database)}
      </div>
      {evidenceView(evidence ?? {})}
    </Card>
  );
}

function nextStep({ kind, queryid, node_id: node, database, subject }: Insight): Child {
  if (queryid)
    return (
      <a class="button" href={link("statement", { id: queryid, database: database ?? "" })}>
        Show the plans
      </a>
    );
  if (kind.startsWith("role_"))
    return (
      <a class="button" href={link("statements", { search: subject ?? "" })}>
        Show the statements
      </a>
    );
  return (
    node && (
      <a class="button" href={link("node", { id: node })}>
        Show node {node}
      </a>
    )
  );
}

export function insightsPage({ signal, insights }: Context): JSX.Element {
  let offset = 0;
  const render = (all: Insight[], redraw: () => void): Child => {
    if (!all.length) {
      return (
        <section class="card">
          <Empty icon="good" title="Nothing needs attention">
            Cairn watches for disks that fill up, statements that become slower, missing and unused
            indexes, and roles that behave unlike their history.
          </Empty>
        </section>
      );
    }
    // The kind that a link asked for comes first.
    const wanted = getParam("kind");
    const sorted = [...all].sort((a, b) => Number(b.kind === wanted) - Number(a.kind === wanted));
    if (offset >= all.length) offset = 0;
    return [
      sorted
        .slice(offset, offset + PAGE_ROWS)
        .map((insight) => insightCard(insight, nextStep(insight))),
      <Pager
        offset={offset}
        total={all.length}
        onMove={(to) => {
          offset = to;
          redraw();
        }}
      />,
    ];
  };
  if (insights.value) void insights.refresh();
  return (
    <Page
      title="Insights"
      note="What Cairn has noticed in its statistics, and the evidence for it."
    >
      {live(signal, insights, render)}
    </Page>
  );
}
