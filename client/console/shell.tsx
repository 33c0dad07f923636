// The frame around the pages: navigation, the cluster's state, and the keyboard shortcuts.
import type { Session } from "./base/api";
import { type Child, h, patch } from "./base/dom";
import { currentRoute, link } from "./base/route";
import { isPaused, setPaused, Source } from "./base/source";
import { toggleTheme } from "./base/theme";
import { type Cluster, consoleAddress, loadCluster } from "./model/cluster";
import { judge } from "./model/health";
import { loadInsights } from "./model/insights";
import type { Context } from "./pages/context";
import { Workbench } from "./pages/editor";
import { insightsPage } from "./pages/insights";
import { jobsPage } from "./pages/jobs";
import { nodePage, nodesPage } from "./pages/nodes";
import { overviewPage } from "./pages/overview";
import { historyPage } from "./pages/past";
import { sessionsPage } from "./pages/sessions";
import { statementPage } from "./pages/statement";
import { statementsPage } from "./pages/statements";
import { tablePage } from "./pages/table";
import { tablesPage } from "./pages/tables";
import { showDialog } from "./ui/dialog";
import { Icon, type IconName } from "./ui/icon";
import { Badge, Empty, Notice, Page } from "./ui/parts";

const CLUSTER_REFRESH_MS = 5_000;
const INSIGHTS_REFRESH_MS = 30_000;

interface Section {
  name: IconName;
  title: string;
  pages: Record<string, (context: Context) => JSX.Element>;
}

const SECTIONS: Section[] = [
  { name: "overview", title: "Overview", pages: { overview: overviewPage } },
  { name: "nodes", title: "Nodes", pages: { nodes: nodesPage, node: nodePage } },
  { name: "tables", title: "Tables", pages: { tables: tablesPage, table: tablePage } },
  {
    name: "statements",
    title: "Statements",
    pages: { statements: statementsPage, statement: statementPage },
  },
  { name: "sessions", title: "Sessions", pages: { sessions: sessionsPage } },
  { name: "jobs", title: "Jobs", pages: { jobs: jobsPage } },
  { name: "insights", title: "Insights", pages: { insights: insightsPage } },
  {
    name: "sql",
    title: "SQL editor",
    pages: { sql: ({ workbench, signal }) => workbench.show(signal) },
  },
  { name: "history", title: "History", pages: { history: historyPage } },
];

function currentSection(): Section | undefined {
  return SECTIONS.find(({ pages }) => Object.hasOwn(pages, currentRoute().page));
}

function missingPage(): JSX.Element {
  return (
    <Page title="Not found">
      <Empty icon="warning" title="There is no such page">
        Go to the <a href={link("overview")}>overview</a>.
      </Empty>
    </Page>
  );
}

function iconButton(icon: IconName, label: string, onclick: () => void): JSX.Element {
  return (
    <button class={`quiet ${icon}-button`} title={label} aria-label={label} onclick={onclick}>
      <Icon name={icon} />
    </button>
  );
}

/** Says when the figures are stale or incomplete, and where else to look. */
function banner({ value, error, failureCount }: Source<Cluster>): Child {
  const nodes = value?.nodes ?? [];
  // A busy node can be too late for one request.
  if (error?.status === 0 && failureCount > 1) {
    const others = nodes.filter(({ self, status }) => !self && status);
    return (
      <Notice tone="critical">
        <strong>The node that serves this console is not answering.</strong>{" "}
        {others.length > 0 && "These answered last: "}
        {others.map((node, index) => [
          index > 0 && ", ",
          <a href={consoleAddress(node)}>node {node.id}</a>,
        ])}
      </Notice>
    );
  }
  const silent = nodes.filter(({ status }) => !status);
  if (!silent.length || ["overview", "nodes", "sql"].includes(currentSection()?.name ?? ""))
    return null;
  return (
    <Notice tone="warning">
      These figures are incomplete, because there is no answer from{" "}
      {silent.map(({ id }, index) => [
        index > 0 && ", ",
        <a href={link("node", { id })}>node {id}</a>,
      ])}
      .
    </Notice>
  );
}

export class Shell {
  private readonly navigation = (<nav aria-label="Pages" />);
  private readonly topBar = (<header class="top" />);
  private readonly banner = (<div class="optional" />);
  private readonly main = (<main tabindex="-1" />);
  private readonly sources: Pick<Context, "cluster" | "insights">;
  private readonly workbench: Workbench;
  private page?: AbortController;
  private readonly shortcuts = [
    ...SECTIONS.map(({ name, title }, index) => ({
      key: String(index + 1),
      title,
      run: () => location.assign(link(name)),
    })),
    {
      key: "/",
      title: "Search",
      run: () => this.main.querySelector<HTMLElement>("[type=search]")?.focus(),
    },
    { key: "p", title: "Pause or resume", run: () => this.togglePause() },
    { key: "t", title: "Switch the theme", run: toggleTheme },
    { key: "?", title: "Show this list", run: () => this.showShortcuts() },
  ];

  /** The shell and its pages stop when `signal` aborts. */
  constructor(
    private readonly session: Session,
    private readonly signal: AbortSignal,
    private readonly onLogout: () => void,
  ) {
    this.sources = {
      cluster: new Source(signal, CLUSTER_REFRESH_MS, loadCluster),
      insights: new Source(signal, INSIGHTS_REFRESH_MS, loadInsights),
    };
    this.workbench = new Workbench(signal);
  }

  show(): void {
    const { signal } = this;
    document.body.replaceChildren(
      <div class="shell">
        <button class="skip" onclick={() => this.main.focus()}>
          Skip to the content
        </button>
        <aside>
          <a class="brand" href={link("overview")}>
            <img src="console/icon.svg" alt="" width="26" height="26" />
            Cairn
          </a>
          {this.navigation}
          <small>
            Version {this.session.version} · node {this.session.node}
            <br />
            <a href="console/licenses.txt">Licenses</a>
          </small>
        </aside>
        {this.topBar}
        {this.main}
      </div>,
    );
    addEventListener("hashchange", () => this.openPage(), { signal });
    addEventListener("keydown", (event) => this.handleKey(event), { signal });
    signal.addEventListener("abort", () => this.page?.abort());
    for (const source of Object.values(this.sources)) source.watch(() => this.drawFrame());
    this.openPage();
  }

  private openPage(): void {
    this.page?.abort();
    this.page = new AbortController();
    document.querySelector("dialog")?.close();
    const build = currentSection()?.pages[currentRoute().page] ?? missingPage;
    const context = { ...this.sources, workbench: this.workbench, signal: this.page.signal };
    this.main.replaceChildren(this.banner, build(context));
    document.title = `${this.main.querySelector("h1")?.textContent} · Cairn`;
    this.drawFrame();
    this.main.focus({ preventScroll: true });
    scrollTo(0, 0);
  }

  private drawFrame(): void {
    const { cluster, insights } = this.sources;
    const { secure, user } = this.session;
    const count = insights.value?.length ?? 0;
    patch(
      this.navigation,
      SECTIONS.map(({ name, title }) => (
        <a href={link(name)} aria-current={name === currentSection()?.name && "page"}>
          <Icon name={name} />
          {title}
          {name === "insights" && count > 0 && <span class="count">{count}</span>}
        </a>
      )),
    );
    patch(this.topBar, [
      <div class="tools">
        {cluster.value && (
          <a href={link("overview")}>
            {cluster.error ? (
              <Badge tone="neutral" label="State unknown" />
            ) : (
              <Badge {...judge(cluster.value)} />
            )}
          </a>
        )}
        <span class="muted wide">{location.host}</span>
        {!secure && (
          <span class="wide" title="This node runs with --insecure, so it asks for no passwords.">
            <Badge tone="neutral" label="Insecure mode" />
          </span>
        )}
      </div>,
      <div class="tools">
        <button class="quiet" title="Pause or resume updates" onclick={() => this.togglePause()}>
          <Icon name={isPaused() ? "play" : "pause"} />
          {isPaused() ? "Paused" : "Live"}
        </button>
        {iconButton("theme", "Switch the theme", toggleTheme)}
        {iconButton("keyboard", "Keyboard shortcuts", () => this.showShortcuts())}
        {secure && [
          <strong class="wide">{user}</strong>,
          iconButton("logout", "Log out", () => this.logOut()),
        ]}
      </div>,
    ]);
    patch(this.banner, banner(cluster));
  }

  private logOut(): void {
    const run = async (): Promise<void> => {
      this.workbench.cancelRuns();
      this.onLogout();
    };
    const loss = <p>A statement is still running in the SQL editor.</p>;
    if (!this.workbench.isRunning) this.onLogout();
    else showDialog("Log out?", loss, { label: "Cancel it and log out", run });
  }

  private togglePause(): void {
    setPaused(!isPaused());
    this.drawFrame();
  }

  private showShortcuts(): void {
    showDialog("Keyboard shortcuts", [
      <div class="shortcuts">
        {this.shortcuts.map(({ key, title }) => (
          <p>
            <kbd>{key}</kbd> {title}
          </p>
        ))}
      </div>,
      <p class="muted">
        In a text field or the editor, press <kbd>Tab</kbd> first.
      </p>,
    ]);
  }

  private handleKey(event: KeyboardEvent): void {
    const isTyping = (event.target as Element).closest("input, select, dialog, .CodeMirror");
    const shortcut = this.shortcuts.find(({ key }) => key === event.key);
    if (!shortcut || isTyping || event.ctrlKey || event.metaKey || event.altKey) return;
    event.preventDefault();
    shortcut.run();
  }
}
