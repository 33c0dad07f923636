// The stateless building blocks of the pages.
import type { ApiError, Report } from "../base/api";
import { type Child, h } from "../base/dom";
import { capitalize } from "../base/format";
import type { State, Tone } from "../model/health";
import { Icon, type IconName } from "./icon";

interface Parent {
  children?: Child;
}

export function Page(props: Parent & { title: string; note?: Child; tools?: Child }): JSX.Element {
  return (
    <div class="page">
      <header class="heading">
        <div>
          <h1>{props.title}</h1>
          {props.note && <div class="muted">{props.note}</div>}
        </div>
        <div class="tools">{props.tools}</div>
      </header>
      {props.children}
    </div>
  );
}

export function Card(props: Parent & { title: Child; note?: Child; tools?: Child }): JSX.Element {
  return (
    <section class="card">
      <header class="heading">
        <div>
          <h2>{props.title}</h2>
          {props.note && <p class="muted">{props.note}</p>}
        </div>
        <div class="tools">{props.tools}</div>
      </header>
      {props.children}
    </section>
  );
}

export function Badge({ label, tone }: State): JSX.Element {
  return <span class={`badge ${tone}`}>{capitalize(label)}</span>;
}

export function Figure(props: {
  label: string;
  value: Child;
  note?: Child;
  tone?: Tone;
}): JSX.Element {
  return (
    <div class={`figure ${props.tone ?? "plain"}`}>
      <span>{props.label}</span>
      <strong>{props.value}</strong>
      <small>{props.note}</small>
    </div>
  );
}

/** A label above a bar. `share` is between 0 and 1. */
export function Meter({
  share,
  tone = "info",
  children,
}: Parent & { share: number; tone?: Tone }): JSX.Element {
  return (
    <div class={`meter ${tone}`}>
      {children}
      <div class="track">
        <div css={{ width: `${Math.min(share || 0, 1) * 100}%` }} />
      </div>
    </div>
  );
}

export function Empty({
  icon,
  title,
  children,
}: Parent & { icon: IconName; title: string }): JSX.Element {
  return (
    <div class="empty">
      <Icon name={icon} />
      <strong>{title}</strong>
      <p>{children}</p>
    </div>
  );
}

export function Notice({ tone, children }: Parent & { tone: Tone }): JSX.Element {
  return (
    <div class={`notice ${tone}`} role={tone === "critical" ? "alert" : "status"}>
      <Icon name={tone} />
      <div>{children}</div>
    </div>
  );
}

export function ServerMessage({
  report,
  tone,
  children,
}: Parent & { report: Report; tone: Tone }): JSX.Element {
  return (
    <Notice tone={tone}>
      <strong>{report.message}</strong>{" "}
      {tone === "critical" && report.code && <code>{report.code}</code>}
      {report.detail && <p>{report.detail}</p>}
      {report.hint && <p>{report.hint}</p>}
      {report.context && <p class="context">{report.context}</p>}
      {children}
    </Notice>
  );
}

/** Says how an administrator can give the access that was denied. */
function Remedy({ report }: { report: Report }): JSX.Element {
  if (report.code === "28000") {
    return <span>The setting login_rules decides which databases a role may use.</span>;
  }
  const database = /^permission denied for database "(.*)"$/.exec(report.message)?.[1];
  const right = database ? `CONNECT ON DATABASE "${database.replace(/"/g, '""')}"` : "pg_monitor";
  return (
    <span>
      For the monitoring pages, an administrator can run <code>GRANT {right} TO your_role</code>.
    </span>
  );
}

/** Explains why a source could not be loaded. */
export function Failure({ error, isStale }: { error: ApiError; isStale?: boolean }): JSX.Element {
  if (error.isForbidden) {
    return (
      <Empty icon="sessions" title="Your role may not see this">
        {capitalize(error.message)}. <Remedy report={error.report} />
      </Empty>
    );
  }
  return (
    <ServerMessage tone="critical" report={error.report}>
      <p>{isStale && "What you see here is out of date. "}The console keeps trying.</p>
    </ServerMessage>
  );
}

export function Facts({ entries }: { entries: [string, Child][] }): JSX.Element {
  return (
    <dl class="facts">
      {entries.map(([name, value]) => (
        <div>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}
