// One statement: its figures, its insights, its history, and each plan that it has used.
import { query } from "../base/api";
import { type Child, h } from "../base/dom";
import { compact, dateTime, duration, plural } from "../base/format";
import { getParam, link } from "../base/route";
import { Source } from "../base/source";
import { type Statement, STATEMENTS_QUERY } from "../model/statements";
import { type Sample, timeline, valuesAt } from "../model/timeline";
import { type ChartData, ChartView, Swatch } from "../ui/chart";
import { live, optional } from "../ui/live";
import { Badge, Card, Empty, Figure, Page } from "../ui/parts";
import { type Plan, PlanTree } from "../ui/plan";
import { Sql } from "../ui/sql_text";
import type { Context } from "./context";
import { insightCard } from "./insights";

const REFRESH_MS = 15_000;
const NOTABLE_SLOWDOWN = 2;
/** The statistics cut a text shortly before 16 kB. */
const CUT_TEXT_BYTES = 16_000;

interface UsedPlan {
  planid: string;
  calls: number;
  mean_exec_time: number | null;
  first_call: string;
  last_call: string;
  is_latest: boolean;
  plan: Plan | null;
}

interface PlanSample extends Sample {
  planid: string | null;
  calls: number;
  total_ms: number;
}

interface Details {
  statement?: Statement;
  /** The oldest plan comes first. */
  plans: UsedPlan[];
}

/** An insight's link names no role. It leads to the role that has spent the most time. */
async function loadDetails(signal: AbortSignal): Promise<Details> {
  const [statement] = await query<Statement>(
    `SELECT * FROM (${STATEMENTS_QUERY}) s
     WHERE id = $1 AND $2::text IN ('', database) AND $3::text IN ('', role)
     ORDER BY total_exec_time DESC LIMIT 1`,
    { params: ["id", "database", "role"].map(getParam), signal },
  );
  if (!statement) return { plans: [] };
  const plans = await query<UsedPlan>(
    `SELECT planid::text, calls, mean_exec_time, first_call, last_call, plan,
            last_call = max(last_call) OVER () AS is_latest
     FROM cairn_stat_plans
     WHERE queryid = $1 AND dbid = $2 AND userid = $3 AND toplevel AND planid <> 0
     ORDER BY first_call`,
    { params: [statement.id, statement.dbid, statement.userid], signal },
  );
  return { statement, plans };
}

function loadHistory(signal: AbortSignal): Promise<PlanSample[]> {
  return query(
    `SELECT (date_part('epoch', sample_time) * 1000)::int8 AS time, planid::text,
            max(seconds) AS seconds, sum(calls) AS calls, sum(total_exec_time) AS total_ms
     FROM cairn_statement_history JOIN pg_database d ON d.oid = dbid
     WHERE queryid::text = $1 AND $2::text IN ('', datname)
       AND $3::text IN ('', pg_get_userbyid(userid)) AND calls > 0
     GROUP BY 1, 2`,
    { params: ["id", "database", "role"].map(getParam), signal },
  );
}

function summary({ statement }: Details): Child {
  if (!statement)
    return (
      <Empty icon="statements" title="This statement has no statistics">
        They may have been reset, or evicted by other statements.
      </Empty>
    );
  const { query: text, database, role, total_error_time: errorMs } = statement;
  // The start of a statement can be a statement with another effect.
  const mayBeCut = new Blob([text]).size >= CUT_TEXT_BYTES;
  return (
    <Card
      title={`${role} in ${database}`}
      tools={
        mayBeCut ? (
          <Badge tone="neutral" label="The end of the text may be missing" />
        ) : (
          <a class="button" href={link("sql", { database, text })}>
            Open in the editor
          </a>
        )
      }
    >
      <div class="code">
        <Sql text={text} />
      </div>
      <div class="figures">
        <Figure
          label="Total time"
          value={duration(statement.total_exec_time)}
          note={errorMs !== null && `${duration(errorMs)} in failed calls`}
        />
        <Figure
          label="Calls"
          value={compact(statement.calls)}
          note={plural(statement.errors ?? 0, "error")}
        />
        <Figure
          label="Mean time"
          value={duration(statement.mean_exec_time)}
          note={`median ${duration(statement.p50_exec_time)}`}
        />
        <Figure label="99th percentile" value={duration(statement.p99_exec_time)} />
        <Figure
          label="Rows read per call"
          value={compact(statement.read_per_call)}
          note={`${compact(statement.rows_per_call)} returned or changed`}
        />
      </div>
    </Card>
  );
}

function planCards({ plans }: Details): Child {
  const bestMs = Math.min(...plans.map((plan) => plan.mean_exec_time || Infinity));
  const best = plans.findIndex((plan) => plan.mean_exec_time === bestMs);
  const card = (used: UsedPlan, index: number): JSX.Element => {
    const slowdown = (used.mean_exec_time ?? 0) / bestMs;
    const note = `${plural(used.calls, "call")} of ${duration(used.mean_exec_time)} on average, from ${dateTime(used.first_call)} to ${dateTime(used.last_call)}. Actual rows are those of one sampled call.`;
    const badges = [
      slowdown >= NOTABLE_SLOWDOWN && (
        <Badge tone="warning" label={`${compact(slowdown)}× as slow as plan ${best + 1}`} />
      ),
      used.is_latest && <Badge tone="info" label="Latest" />,
    ];
    return (
      <Card title={[<Swatch color={index} />, `Plan ${index + 1}`]} note={note} tools={badges}>
        {used.plan ? (
          <PlanTree plan={used.plan} />
        ) : (
          <Empty icon="statements" title="This plan was not recorded">
            Use Explain in the SQL editor.
          </Empty>
        )}
      </Card>
    );
  };
  return plans.map(card).reverse();
}

/** Makes one series for each plan, with the number and the color of the plan's card. */
function byPlan(
  samples: PlanSample[],
  plans: UsedPlan[],
  valueOf: (sample: PlanSample) => number,
): ChartData {
  const x = timeline(samples);
  const ids = new Set([...plans, ...samples].map(({ planid }) => planid));
  const otherLabel = plans.length ? "Other plan" : "All calls";
  const series = [...ids].map((id, index) => ({
    label: index < plans.length ? `Plan ${index + 1}` : otherLabel,
    color: index,
    values: valuesAt(
      x,
      samples.filter(({ planid }) => planid === id),
      valueOf,
    ),
  }));
  return { x, series };
}

function historyCharts(signal: AbortSignal, details: Source<Details>): Child {
  const history = new Source(signal, REFRESH_MS, loadHistory);
  const latency = new ChartView(signal, { label: "Mean time", format: duration });
  const rate = new ChartView(signal, { label: "Calls per second", format: compact });
  const grid = (
    <div class="grid">
      <Card title="Mean time">{latency.element}</Card>
      <Card title="Calls per second">{rate.element}</Card>
    </div>
  );
  const draw = (): void => {
    grid.hidden = !history.value || !details.value?.statement;
    if (!history.value || !details.value) return;
    latency.show(
      byPlan(history.value, details.value.plans, (sample) => sample.total_ms / sample.calls),
    );
    rate.show(
      byPlan(history.value, details.value.plans, (sample) => sample.calls / sample.seconds),
    );
  };
  history.watch(draw);
  details.watch(draw);
  return [<div class="errors-only">{live(signal, history, () => null)}</div>, grid];
}

export function statementPage({ signal, insights }: Context): JSX.Element {
  const details = new Source(signal, REFRESH_MS, loadDetails);
  return (
    <Page title="Statement" note={<a href={link("statements")}>← All statements</a>}>
      {live(signal, details, summary)}
      {historyCharts(signal, details)}
      {optional(signal, details, planCards)}
      {optional(signal, insights, (all) =>
        all
          .filter(
            ({ queryid, database }) =>
              queryid === getParam("id") && database === getParam("database"),
          )
          .map((insight) => insightCard(insight)),
      )}
    </Page>
  );
}
