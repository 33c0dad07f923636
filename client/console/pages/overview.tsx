// The overview: the cluster's health, a link to everything that needs attention, and the history.
import { type Child, h } from "../base/dom";
import { bytes, capitalize, duration, integer, percent, plural, UNKNOWN } from "../base/format";
import { groupBy, sum } from "../base/lists";
import { link } from "../base/route";
import { Source } from "../base/source";
import { type Cluster, diskShare } from "../model/cluster";
import { CLUSTER_WARNINGS, describeSurvival, judge, type Tone, zoneKey } from "../model/health";
import type { Insight } from "../model/insights";
import { loadWaits, type Wait } from "../model/locks";
import { Icon } from "../ui/icon";
import { live, optional } from "../ui/live";
import { Figure, Page } from "../ui/parts";
import type { Context } from "./context";
import { historyCharts } from "./history";
import { insightTitle } from "./insights";

const REFRESH_MS = 5_000;
const NOTABLE_WAIT_MS = 1_000;

function alert(tone: Tone, title: string, text: string, href: string): JSX.Element {
  return (
    <a class={`alert ${tone}`} href={href}>
      <Icon name={tone} />
      <span>
        <strong>{title}</strong> {capitalize(text)}
      </span>
      <Icon name="next" />
    </a>
  );
}

function nodeAlerts({ nodes }: Cluster): Child {
  return nodes.map(({ id, status, why, self }) => {
    const href = link("node", { id });
    if (!status) return alert("critical", `Node ${id} is not answering`, why ?? "", href);
    return [
      status.troubles.map(({ text }) => alert("critical", `Node ${id}`, text, href)),
      status.warnings.map(({ kind, text }) => {
        const title = CLUSTER_WARNINGS[kind];
        return title
          ? self && alert("warning", title, text, link(kind === "placement" ? "nodes" : "jobs"))
          : alert("warning", `Node ${id}`, text, href);
      }),
      status.unsplit_tables?.map(({ name, reason }) =>
        alert("warning", `Table ${name} should be split`, reason, link("jobs")),
      ),
    ];
  });
}

function lockAlert(waits: Wait[]): Child {
  const long = waits.filter((wait) => (wait.wait_ms ?? 0) >= NOTABLE_WAIT_MS);
  const title = plural(new Set(long.map(({ pid }) => pid)).size, "blocked session");
  return (
    long[0] &&
    alert(
      "warning",
      title,
      `The longest wait for a lock has lasted ${duration(long[0].wait_ms)}.`,
      link("sessions"),
    )
  );
}

/** There is one alert for each kind, so that a frequent kind cannot hide the others. */
function insightAlerts(insights: Insight[]): Child {
  const notable = insights.filter(({ severity }) => severity !== "info");
  return [...groupBy(notable, ({ kind }) => kind)].map(([kind, [first, ...others]]) => {
    const title = insightTitle(kind) + (others.length ? ` (1 of ${others.length + 1})` : "");
    return first && alert(first.severity, title, first.summary, link("insights", { kind }));
  });
}

function standbyFigure({ standby }: Cluster["local"]): Child {
  if (!standby || standby.role === "primary") return null;
  if (standby.role === "demoted") {
    return <Figure label="Role" value="Demoted" tone="warning" note="accepts no writes" />;
  }
  const { lag_seconds: lag, delay_seconds: delay, problem } = standby;
  return (
    <Figure
      label="Standby lag"
      value={lag === null ? "Loading" : duration(lag * 1000)}
      tone={problem ? "warning" : undefined}
      note={delay ? `beyond a delay of ${duration(delay * 1000)}` : "behind the primary"}
    />
  );
}

function figures({ local, nodes, groups }: Cluster): JSX.Element {
  const up = nodes.filter(({ status }) => status).length;
  const zones = new Set(nodes.filter(({ zone }) => zone).map(zoneKey)).size;
  const short = groups.filter(({ usable, replicas }) => usable.length < replicas.length).length;
  const [fullest] = nodes
    .filter(({ status }) => status?.disk)
    .sort((a, b) => diskShare(b) - diskShare(a));
  const backup = local.backup?.last_backup;
  return (
    <div class="figures">
      <Figure
        label="Live nodes"
        value={`${up} of ${nodes.length}`}
        tone={up < nodes.length ? "critical" : undefined}
        note={
          zones
            ? `in ${plural(zones, "zone")}`
            : plural(
                sum(nodes, ({ status }) => status?.cores),
                "core",
              )
        }
      />
      <Figure
        label="Under-replicated"
        value={integer(short)}
        tone={short ? "warning" : undefined}
        note={`of ${plural(groups.length, "Raft group")}`}
      />
      <Figure
        label="Data"
        value={bytes(sum(groups, (group) => group.bytes))}
        note="before replication"
      />
      <Figure
        label="Fullest disk"
        value={fullest ? percent(100 * diskShare(fullest)) : UNKNOWN}
        note={fullest && `${bytes(fullest.status?.disk?.free_bytes)} free on node ${fullest.id}`}
      />
      <Figure
        label="Last backup"
        value={backup ? duration(backup.age_seconds * 1000) : UNKNOWN}
        note={backup ? "ago" : "none recorded"}
      />
      {standbyFigure(local)}
    </div>
  );
}

function health(cluster: Cluster): JSX.Element {
  const { tone, sentence } = judge(cluster);
  return (
    <section class="card">
      <div class={`verdict ${tone}`}>
        <Icon name={tone} />
        <div>
          <h2>{sentence}</h2>
          <p class="muted">{describeSurvival(cluster)}</p>
        </div>
      </div>
      {figures(cluster)}
    </section>
  );
}

export function overviewPage({ signal, cluster, insights }: Context): JSX.Element {
  if (insights.value) void insights.refresh();
  return (
    <Page title="Overview">
      {live(signal, cluster, health)}
      <section class="card alerts" aria-label="Needs attention">
        {optional(signal, cluster, nodeAlerts)}
        {live(signal, new Source(signal, REFRESH_MS, loadWaits), lockAlert)}
        {live(signal, insights, insightAlerts)}
      </section>
      {historyCharts(signal)}
    </Page>
  );
}
