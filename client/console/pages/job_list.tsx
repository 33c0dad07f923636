// The unfinished and the finished jobs, with the buttons that control them.
import { query } from "../base/api";
import { type Child, h } from "../base/dom";
import { bytes, capitalize, compact, dateTime, duration, plural } from "../base/format";
import type { Tone } from "../model/health";
import { IS_SUPERUSER } from "../model/sessions";
import { showDialog } from "../ui/dialog";
import { Badge, Card, Empty, Meter } from "../ui/parts";
import { type Column, numberColumn, Table } from "../ui/table";

const FINISHED_SHOWN = 20;
const HIDDEN = "<insufficient privilege>";

interface Job {
  id: number;
  kind: string;
  state: string;
  description: string;
  usename: string | null;
  datname: string | null;
  node_id: number | null;
  phase: string | null;
  unit: string;
  work_done: number;
  work_total: number | null;
  resumptions: number;
  may_control: boolean;
  sqlstate: string | null;
  error: string | null;
  detail: string | null;
  hint: string | null;
  finding_count: number | null;
  remaining_ms: number | null;
  elapsed_ms: number;
  finished_ms: number | null;
}

const TONES: Record<string, Tone> = {
  running: "info",
  succeeded: "good",
  interrupted: "warning",
  pausing: "warning",
  paused: "warning",
  failing: "critical",
  failed: "critical",
};

const EFFECTS = {
  pause: "The job stops and keeps its progress. A statement that waits for it keeps waiting.",
  resume: "The job continues from its last checkpoints.",
  cancel: "The job ends and its progress is lost. A statement that waits for it fails.",
};

/** A role without pg_read_all_stats sees only the jobs that it may control. */
export function loadJobs(signal: AbortSignal): Promise<Job[]> {
  return query(
    `SELECT id::float8, kind, state, left(description, 200) AS description, usename, datname,
            node_id, phase, unit, work_done::float8, work_total::float8, resumptions, error,
            detail, hint, sqlstate,
            ${IS_SUPERUSER} OR NOT pg_has_role('pg_read_all_stats', 'USAGE')
              OR kind NOT IN ('backup', 'restore') AND pg_has_role(usename, 'USAGE') AS may_control,
            CASE WHEN kind = 'check' AND pg_has_role(usename, 'USAGE')
                 THEN json_array_length(cairn_job_result(id) -> 'findings') END AS finding_count,
            date_part('epoch', time_remaining) * 1000 AS remaining_ms,
            date_part('epoch', coalesce(finished, clock_timestamp()) - started) * 1000 AS elapsed_ms,
            date_part('epoch', finished) * 1000 AS finished_ms
     FROM (SELECT *, count(finished) OVER (ORDER BY finished DESC) AS age FROM cairn_jobs) j
     LEFT JOIN cairn_stat_job_errors USING (id)
     WHERE age <= ${FINISHED_SHOWN} ORDER BY age, id`,
    { signal },
  );
}

/** A message can quote a row, so pg_monitor does not reveal it. */
function describeError({ error, state: outcome, sqlstate }: Job): string | null {
  if (error !== HIDDEN) return error;
  if (outcome.startsWith("cancel")) return null;
  return `It failed with SQLSTATE ${sqlstate}. The job's role can see the message.`;
}

function describe(job: Job): Child {
  const facts = [
    `${capitalize(job.kind)} job ${job.id}`,
    [job.usename, job.datname].filter(Boolean).join(" in "),
    job.node_id && `node ${job.node_id}`,
    job.resumptions && `resumed ${plural(job.resumptions, "time")}`,
  ];
  const findings =
    job.finding_count &&
    `${plural(job.finding_count, "finding")}. See cairnctl job show ${job.id}.`;
  const note = describeError(job) || job.phase || findings;
  return [
    <strong>{job.description}</strong>,
    <small>{facts.filter(Boolean).join(" · ")}</small>,
    note ? <small>{capitalize(note)}</small> : null,
    [job.detail, job.hint].map((text) => text && <small>{text}</small>),
  ];
}

function state(job: Job): Child {
  if (job.finding_count) return <Badge label="findings" tone="warning" />;
  return <Badge label={job.state} tone={TONES[job.state] ?? "neutral"} />;
}

function amount({ unit }: Job, work: number): string {
  return unit === "bytes" ? bytes(work) : `${compact(work)} rows`;
}

function progress(job: Job): Child {
  if (!job.work_total) return amount(job, job.work_done);
  const share = job.work_done / job.work_total;
  return (
    <Meter share={share}>
      {Math.floor(100 * share)}% of {amount(job, job.work_total)}
    </Meter>
  );
}

function button(job: Job, action: keyof typeof EFFECTS, reload: () => void): Child {
  const verb = capitalize(action);
  const run = async (): Promise<void> => {
    await query(`SELECT cairn_job_${action}($1::bigint)`, { params: [job.id] });
    reload();
  };
  const content = (): Child => [<div class="code">{job.description}</div>, <p>{EFFECTS[action]}</p>];
  const ask = (): void => showDialog(`Job ${job.id}`, content(), { label: `${verb} the job`, run });
  return (
    <button class="small" aria-label={`${verb} job ${job.id}`} onclick={ask}>
      {verb}
    </button>
  );
}

function actions(job: Job, reload: () => void): Child {
  if (!job.may_control || ["finishing", "failing", "canceling"].includes(job.state)) return null;
  const toggle = job.state.startsWith("paus") ? "resume" : "pause";
  return [button(job, toggle, reload), " ", button(job, "cancel", reload)];
}

/** A narrow window has no room for more columns, so it shows their contents below the job. */
function narrowStatus(job: Job, reload: () => void): Child {
  return (
    <div class="narrow">
      {state(job)}
      {progress(job)}
      {job.remaining_ms !== null && <span>{duration(job.remaining_ms)} left</span>}
      <span>{actions(job, reload)}</span>
    </div>
  );
}

export function unfinishedJobs(jobs: Job[], reload: () => void): Child {
  const rows = jobs.filter((job) => job.finished_ms === null);
  if (!rows.length)
    return (
      <Empty icon="jobs" title="No job is running">
        Online schema changes, checks, backups and restores show their progress here.
      </Empty>
    );
  const columns: Column<Job>[] = [
    { title: "Job", style: "fill", cell: (job) => [describe(job), narrowStatus(job, reload)] },
    { title: "State", style: "wide", cell: state },
    { title: "Progress", style: "number wide", cell: progress },
    numberColumn("Elapsed", "elapsed_ms", duration, "wide"),
    numberColumn("Remaining", "remaining_ms", duration, "wide"),
    { title: "Actions", style: "number wide", cell: (job) => actions(job, reload) },
  ];
  return <Table columns={columns} rows={rows} />;
}

export function finishedJobs(jobs: Job[]): Child {
  const rows = jobs.filter((job) => job.finished_ms !== null);
  if (!rows.length) return null;
  const columns: Column<Job>[] = [
    { title: "Job", style: "fill", cell: describe },
    { title: "State", cell: state },
    { title: "Work", style: "number wide", cell: (job) => amount(job, job.work_done) },
    numberColumn("Took", "elapsed_ms", duration, "wide"),
    { title: "Finished", style: "wide", cell: (job) => dateTime(job.finished_ms) },
  ];
  return (
    <Card title="Finished jobs" note={`The last ${FINISHED_SHOWN}. The view cairn_jobs has more.`}>
      <Table columns={columns} rows={rows} />
    </Card>
  );
}
