// The sessions of all nodes, and which of them block others.
import { APPLICATION_NAME, query } from "../base/api";
import { type Child, h } from "../base/dom";
import { duration, plural } from "../base/format";
import { getParam } from "../base/route";
import { Source } from "../base/source";
import type { State } from "../model/health";
import { buildChains, type ChainLink, loadWaits, type Wait } from "../model/locks";
import { IS_SHOWN, STOP_TARGET_COLUMNS, type StopTarget } from "../model/sessions";
import { Search } from "../ui/controls";
import { live } from "../ui/live";
import { Badge, Card, Empty, Notice, Page } from "../ui/parts";
import { Sql } from "../ui/sql_text";
import { type Column, Listing, numberColumn, Table } from "../ui/table";
import type { Context } from "./context";
import { StopButton } from "./stop_session";
import { usageCard } from "./usage_card";

const REFRESH_MS = 3_000;
const CHAINS_SHOWN = 10;
const LINKS_SHOWN = 20;

interface Session extends StopTarget {
  node_id: number;
  usename: string;
  datname: string;
  application_name: string;
  client: string | null;
  /** It is null if the role may not see the session's activity. */
  state: string | null;
  wait_event_type: string | null;
  wait_event: string | null;
  query: string;
  state_ms: number | null;
  transaction_ms: number | null;
  total_rows: number;
}

interface Blocking {
  chains: ChainLink[][];
  sessions: Map<number | null, Session>;
}

const SESSIONS_QUERY = `
  SELECT ${STOP_TARGET_COLUMNS},
         cairn_backend_node(pid) AS node_id, usename, datname, application_name,
         host(client_addr::inet) AS client, state, wait_event_type, wait_event, query,
         date_part('epoch', clock_timestamp() - state_change) * 1000 AS state_ms,
         date_part('epoch', clock_timestamp() - xact_start) * 1000 AS transaction_ms,
         count(*) OVER () AS total_rows
  FROM pg_stat_activity WHERE ${IS_SHOWN}`;

/** Any client can use the console's name, so only the viewer's own brief sessions are left out. */
function loadSessions(signal: AbortSignal, clauses: string): Promise<Session[]> {
  return query(
    `${SESSIONS_QUERY}
       AND NOT (application_name = $2 AND usename = session_user
                AND backend_start > now() - interval '10 s')
       AND strpos(lower(concat_ws(' ', pid, usename, datname, application_name, client_addr, state,
                                  query)), lower($1)) > 0
     ${clauses}`,
    { params: [getParam("search"), APPLICATION_NAME], signal },
  );
}

async function loadBlocking(signal: AbortSignal): Promise<Blocking> {
  const chains = buildChains(await loadWaits(signal));
  const pids = chains
    .slice(0, CHAINS_SHOWN)
    .flatMap((chain) => chain.slice(0, LINKS_SHOWN).map(({ pid }) => pid ?? 0));
  const sessions = pids.length
    ? await query<Session>(`${SESSIONS_QUERY} AND pid = ANY ($1::int[])`, {
        params: [`{${pids}}`],
        signal,
      })
    : [];
  return { chains, sessions: new Map(sessions.map((session) => [session.pid, session])) };
}

function stateOf({ state, wait_event_type: type, wait_event: event }: Session): State {
  if (type === "Lock") return { label: "Blocked", tone: "critical" };
  if (state === "active") return { label: type ? `Active: ${event}` : state, tone: "good" };
  return { label: state ?? "Hidden", tone: state?.startsWith("idle in") ? "warning" : "neutral" };
}

function describe(session: Session): Child {
  const { pid, usename, datname, application_name: application, client, node_id: node } = session;
  return [
    <p>
      <strong>{pid}</strong> <Badge {...stateOf(session)} />
    </p>,
    session.state && <Sql text={session.query} isBrief />,
    <small>
      {[`${usename} in ${datname}`, application, client, `node ${node}`]
        .filter(Boolean)
        .join(" · ")}
    </small>,
  ];
}

function actions(target: Session, onDone: () => void): Child {
  const { state, query: text, may_stop: mayStop } = target;
  const props = { target, text: state ? text : "", onDone };
  if (!mayStop) return null;
  return (
    <div class="actions">
      {state === "active" && <StopButton action="cancel" {...props} />}
      <StopButton action="terminate" {...props} />
    </div>
  );
}

function describeWait({ locktype, relname, mode, wait_ms: ms }: Wait): JSX.Element {
  const lock = locktype === "tuple" ? "a row lock" : mode;
  return (
    <p>
      Has waited {duration(ms)} for {locktype === "advisory" ? "an advisory lock" : lock}
      {relname && [" on ", <code>{relname}</code>]}
    </p>
  );
}

function nameHolder(pid: number | null): string {
  if (pid === null) return "A session on a node that does not answer";
  return pid ? `Session ${pid}` : "A prepared transaction (see pg_prepared_xacts)";
}

function chainCard(chain: ChainLink[], { sessions }: Blocking, reload: () => void): JSX.Element {
  const rows = chain
    .slice(0, LINKS_SHOWN)
    .map((link) => ({ ...link, session: sessions.get(link.pid) }));
  const columns: Column<ChainLink & { session?: Session }>[] = [
    {
      title: "Who blocks whom",
      style: "fill",
      cell: ({ pid, depth, wait, session }) => (
        <div class={depth ? "branch" : ""} css={{ "--depth": String(depth) }}>
          {session ? describe(session) : nameHolder(pid)}
          {wait && describeWait(wait)}
        </div>
      ),
    },
    {
      title: "Transaction age",
      style: "number wide",
      cell: ({ session }) => duration(session?.transaction_ms),
    },
    {
      title: "Actions",
      style: "number",
      cell: ({ session }) => session && actions(session, reload),
    },
  ];
  const head = rows[0]?.session;
  const note =
    head?.state?.startsWith("idle in") &&
    `It has been idle in its transaction for ${duration(head.state_ms)}. Its locks remain until the client commits or you terminate it.`;
  return (
    <Card
      title={`${nameHolder(chain[0]?.pid ?? null)} blocks ${plural(chain.length - 1, "session")}`}
      note={note}
    >
      <Table columns={columns} rows={rows} />
      {chain.length > rows.length && (
        <footer class="pager muted">
          and {plural(chain.length - rows.length, "more session")}
        </footer>
      )}
    </Card>
  );
}

function chainCards(blocking: Blocking, reload: () => void): Child {
  const { chains } = blocking;
  if (!chains.length) return <Notice tone="good">No session that you can see is waiting for a lock.</Notice>;
  return [
    chains.slice(0, CHAINS_SHOWN).map((chain) => chainCard(chain, blocking, reload)),
    chains.length > CHAINS_SHOWN && (
      <Notice tone="info">
        These are the largest of {chains.length} chains. The view cairn_lock_waits has all of them.
      </Notice>
    ),
  ];
}

export function sessionsPage(context: Context): JSX.Element {
  const reload = (): void => {
    void blocking.refresh();
    void sessions.refresh();
  };
  const columns: Column<Session>[] = [
    { title: "Session", style: "fill", sort: "pid", cell: describe },
    numberColumn("In this state", "state_ms", duration, "wide"),
    numberColumn("Transaction age", "transaction_ms", duration, "wide"),
    { title: "Actions", style: "number", cell: (session) => actions(session, reload) },
  ];
  const listing = new Listing(columns, "transaction_ms");
  const blocking = new Source(context.signal, REFRESH_MS, loadBlocking);
  const sessions = new Source(context.signal, REFRESH_MS, (signal) =>
    listing.load("pid", (clauses) => loadSessions(signal, clauses)),
  );
  const render = (rows: Session[]): Child =>
    rows.length ? (
      listing.render(rows, reload)
    ) : (
      <Empty
        icon="sessions"
        title={getParam("search") ? "No session matches" : "No session that you can see is connected"}
      />
    );
  return (
    <Page title="Sessions and locks">
      {live(context.signal, blocking, (value) => chainCards(value, reload))}
      <Card
        title="All sessions"
        tools={
          <Search
            label="Search sessions"
            onChange={() => {
              listing.rewind();
              reload();
            }}
          />
        }
      >
        {live(context.signal, sessions, render)}
      </Card>
      {usageCard(context.signal, REFRESH_MS)}
    </Page>
  );
}
