// The SQL editor's tabs. They outlive the page, so that a visit to another page neither cancels a
// statement nor loses a result. A link opens a tab of its own, and only the user runs its text.
import { h, patch } from "../base/dom";
import { chosenDatabase, getParam, setParam } from "../base/route";
import { Source } from "../base/source";
import { type Draft, loadDrafts, saveDrafts } from "../model/drafts";
import { loadDatabases } from "../ui/controls";
import { showDialog } from "../ui/dialog";
import { Page } from "../ui/parts";
import { EditorTab } from "./editor_tab";

export class Workbench {
  private readonly tabs: EditorTab[] = [];
  private current?: EditorTab;
  private readonly bar = (<div class="tools tabs" />);
  private readonly body = (<div />);
  private readonly databases: Source<string[]>;
  private isSaved = true;

  /** `signal` aborts when the login ends. */
  constructor(signal: AbortSignal) {
    this.databases = new Source(signal, 0, loadDatabases);
    const { all, current } = loadDrafts();
    this.current = all.map((draft) => this.add(draft))[current];

    const askBeforeUnload = (event: Event): void => {
      if (this.isRunning || !this.isSaved) event.preventDefault();
    };
    addEventListener("beforeunload", askBeforeUnload, { signal });
    // The expiry of a login does not cancel a statement that was started under it.
    signal.addEventListener("abort", () => {
      for (const tab of this.tabs.splice(0)) if (!tab.isRunning) tab.close();
    });
  }

  get isRunning(): boolean {
    return this.tabs.some((tab) => tab.isRunning);
  }

  cancelRuns(): void {
    for (const tab of this.tabs) tab.close();
  }

  /** Returns the page. `signal` aborts when the user leaves it. */
  show(signal: AbortSignal): JSX.Element {
    this.select(this.followLink() ?? this.current ?? this.addEmpty(chosenDatabase()));
    setParam("text", "");
    setParam("database", "");
    void this.databases.refresh();
    signal.addEventListener("abort", () => this.current?.blur());
    return (
      <Page title="SQL editor" note="Each run is a session of its own.">
        {this.bar}
        {this.body}
      </Page>
    );
  }

  /** Returns a tab with the text and the database of the address, if it names either. */
  private followLink(): EditorTab | undefined {
    if (!getParam("text") && !getParam("database")) return undefined;
    const [database, text] = [chosenDatabase(), getParam("text")];
    const same = this.tabs.find((tab) => tab.database === database && tab.text === text);
    return same ?? this.add({ database, text });
  }

  private add(draft: Draft): EditorTab {
    const tab = new EditorTab(draft, this.databases, {
      onChange: () => this.update(),
      onRunEnd: () => void this.databases.refresh(),
    });
    this.tabs.push(tab);
    return tab;
  }

  private addEmpty(database: string): EditorTab {
    return this.add({ database, text: "" });
  }

  private select(tab: EditorTab): void {
    this.current?.blur();
    this.current = tab;
    this.body.replaceChildren(tab.element);
    tab.focus();
    this.update();
  }

  private remove(tab: EditorTab): void {
    const index = this.tabs.indexOf(tab);
    tab.close();
    this.tabs.splice(index, 1);
    this.select(this.tabs[Math.max(index - 1, 0)] ?? this.addEmpty(tab.database));
  }

  private askToRemove(tab: EditorTab): void {
    const loss = tab.isRunning
      ? "Its statement is canceled, and its text is lost."
      : "Its text is lost.";
    const run = async (): Promise<void> => this.remove(tab);
    if (!tab.isRunning && !tab.text.trim()) this.remove(tab);
    else showDialog("Close this tab?", <p>{loss}</p>, { label: "Close the tab", run });
  }

  /** Saves the drafts, and draws the row of tabs. */
  private update(): void {
    const { tabs, current } = this;
    // A run can end after its login, when the storage may belong to another user.
    if (!current || !tabs.includes(current)) return;
    const all = tabs.map(({ database, text }) => ({ database, text }));
    this.isSaved = saveDrafts({ all, current: tabs.indexOf(current) });

    patch(this.bar, [
      <div class="choice tabs" role="group" aria-label="Tabs">
        {tabs.map((tab, index) => (
          <button aria-pressed={tab === current} onclick={() => this.select(tab)}>
            {index + 1} · {tab.database}
            {tab.isRunning && " · running"}
          </button>
        ))}
      </div>,
      <button class="quiet" onclick={() => this.select(this.addEmpty(current.database))}>
        New tab
      </button>,
      <button class="quiet" onclick={() => this.askToRemove(current)}>
        Close tab
      </button>,
    ]);
  }
}
