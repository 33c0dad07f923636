// One tab of the SQL editor: a text, the database in which it runs, and its last run.
import type { Editor } from "codemirror";
import CodeMirror from "codemirror/lib/codemirror.js";
import "codemirror/addon/display/placeholder.js";
import "codemirror/addon/edit/matchbrackets.js";
import "codemirror/addon/hint/show-hint.js";
import { ApiError, execute, type Script, type SqlResponse } from "../base/api";
import { type Child, h } from "../base/dom";
import { duration } from "../base/format";
import type { Source } from "../base/source";
import type { Draft } from "../model/drafts";
import { countParameters } from "../model/parameters";
import { DatabasePicker } from "../ui/controls";
import { Icon } from "../ui/icon";
import { Card, Empty, Notice, ServerMessage } from "../ui/parts";
import { PlanTree } from "../ui/plan";
import { SQL_MODE } from "../ui/sql_text";
import { Completer } from "./completion";
import { resultCard } from "./result";

const ROWS_MAX = 10_000;
const OUTPUTS_SHOWN = 50;
const COMPLETION_UNKNOWN = "40003";
const UNDEFINED_PARAMETER = "42P02";
const GIVE_VALUES = "Replace $1, $2 and so on with values. Only Explain works without them.";
const LEAVING_KEYS = ["Enter", "Tab", "ArrowUp", "Home", "End", "PageUp", "PageDown"];
const PREFIXES = {
  run: "",
  explain: "EXPLAIN (FORMAT JSON) ",
  generic: "EXPLAIN (GENERIC_PLAN, FORMAT JSON) ",
  analyze: "EXPLAIN (ANALYZE, FORMAT JSON) ",
};

type Mode = keyof typeof PREFIXES;
type Answer = SqlResponse<string | null>;

const PLAN_NOTES: Partial<Record<Mode, string>> = {
  generic: "This is the generic plan, which does not depend on the values of the parameters.",
  analyze: "The statement ran in a transaction that was rolled back.",
};

export interface TabEvents {
  /** The text or the database has changed, or a run has begun or ended. */
  onChange: () => void;
  onRunEnd: () => void;
}

/** To explain, the text is sent as one statement, so that a second one is refused and not run. */
function buildScript(mode: Mode, text: string): Script {
  if (mode === "run") return { sql: text };
  // The request must have a value for each parameter, although a generic plan uses none.
  const params = Array<null>(countParameters(text)).fill(null);
  const explain = { sql: PREFIXES[mode] + text, params };
  return { statements: [{ sql: "BEGIN" }, explain, { sql: "ROLLBACK" }] };
}

function renderAnswer(
  mode: Mode,
  { results = [], notices = [], error }: Answer,
  signal: AbortSignal,
): Child {
  const plan = mode !== "run" && results[1]?.rows[0]?.[0];
  const isRolledBack =
    mode === "run" && error?.code !== COMPLETION_UNKNOWN && results.some(({ command }) => command);
  return [
    error && (
      <ServerMessage tone="critical" report={error}>
        {isRolledBack && <p>The statements since the last COMMIT were rolled back.</p>}
        {error.code === UNDEFINED_PARAMETER && <p>{GIVE_VALUES}</p>}
      </ServerMessage>
    ),
    Math.max(results.length, notices.length) > OUTPUTS_SHOWN && (
      <Notice tone="info">Only the last {OUTPUTS_SHOWN} results and notices are shown.</Notice>
    ),
    notices
      .slice(-OUTPUTS_SHOWN)
      .map((notice) => (
        <ServerMessage tone={notice.severity === "WARNING" ? "warning" : "info"} report={notice} />
      )),
    mode === "run" && results.slice(-OUTPUTS_SHOWN).map((result) => resultCard(result, signal)),
    plan && (
      <Card title="Plan" note={PLAN_NOTES[mode]}>
        <PlanTree plan={JSON.parse(plan)} />
      </Card>
    ),
  ];
}

export class EditorTab {
  readonly element: JSX.Element;
  database: string;
  isRunning = false;
  private readonly editor: Editor;
  private readonly lifetime = new AbortController();
  private readonly status = (<span class="muted" role="status" />);
  private readonly output = (
    <div>
      <Empty icon="sql" title="Results appear here">
        <kbd>Ctrl</kbd> <kbd>Enter</kbd> runs the text or the selection, and <kbd>Ctrl</kbd>{" "}
        <kbd>Space</kbd> completes a name.
      </Empty>
    </div>
  );
  private readonly runButtons = [
    <button class="primary" onclick={() => this.run("run")}>
      <Icon name="play" />
      Run
    </button>,
    <button onclick={() => this.run("explain")}>Explain</button>,
    <button title="Runs the statement and rolls it back" onclick={() => this.run("analyze")}>
      Explain analyze
    </button>,
  ];
  private readonly stopButton = (
    <button class="danger" hidden onclick={() => this.lastRun?.abort()}>
      Stop
    </button>
  );
  private completer?: Completer;
  /** Aborting it cancels the statement, or releases the charts of its result. */
  private lastRun?: AbortController;
  /** The list of completions has opened by itself, and the user has not entered it. */
  private isOnlyOffering = false;

  constructor(
    { database, text }: Draft,
    databases: Source<string[]>,
    private readonly events: TabEvents,
  ) {
    const host = <div />;
    this.database = database;
    this.editor = this.createEditor(host, text);
    const onChange = (chosen: string): void => {
      this.database = chosen;
      this.completer = undefined;
      events.onChange();
    };
    const { signal } = this.lifetime;
    this.element = (
      <div class="stack">
        <section class="card">
          {host}
          <footer class="toolbar tools">
            <DatabasePicker {...{ signal, databases, onChange }} value={database} />
            {this.runButtons}
            {this.stopButton}
            {this.status}
          </footer>
        </section>
        {this.output}
      </div>
    );
  }

  get text(): string {
    return this.editor.getValue();
  }

  /** CodeMirror can measure its text only after the shell has attached the page. */
  focus(): void {
    queueMicrotask(() => {
      this.editor.refresh();
      this.editor.focus();
    });
  }

  blur(): void {
    this.editor.closeHint();
    this.completer = undefined;
  }

  /** Cancels a running statement, and releases the charts. */
  close(): void {
    this.blur();
    this.lifetime.abort();
    this.lastRun?.abort();
  }

  private createEditor(host: HTMLElement, value: string): Editor {
    const run = (): void => void this.run("run");
    const editor = CodeMirror(host, {
      value,
      mode: SQL_MODE,
      theme: "cairn",
      lineNumbers: true,
      lineWrapping: true,
      matchBrackets: true,
      placeholder: "SELECT version();",
      screenReaderLabel: "SQL",
      extraKeys: {
        "Ctrl-Enter": run,
        "Cmd-Enter": run,
        "Ctrl-Space": () => this.complete(false),
        Tab: false,
        "Shift-Tab": false,
      },
    });
    editor.on("changes", () => {
      for (const mark of editor.getAllMarks()) mark.clear();
      this.events.onChange();
    });
    editor.on("inputRead", (_, { origin }) => {
      const { string, type } = editor.getTokenAt(editor.getCursor());
      const isName = /^(\.|\p{L}.)/u.test(string) && type !== "string" && type !== "comment";
      if (origin === "+input" && isName && !editor.state.completionActive) this.complete(true);
    });
    editor.on("keydown", (_, event) => this.handleKey(event));
    return editor;
  }

  private complete(isOnlyOffering: boolean): void {
    const completer = (this.completer ??= new Completer(this.database, this.lifetime.signal));
    this.isOnlyOffering = isOnlyOffering;
    this.editor.showHint({
      hint: () => completer.suggest(this.editor, isOnlyOffering),
      completeSingle: false,
    });
  }

  /** A list that the user has not asked for takes no key except the down arrow, which enters it. */
  private handleKey(event: KeyboardEvent): void {
    if (!this.isOnlyOffering) return;
    if (event.key === "ArrowDown" && this.editor.state.completionActive?.widget) {
      event.preventDefault();
      this.complete(false);
    } else if (LEAVING_KEYS.includes(event.key)) {
      this.editor.closeHint();
    }
  }

  private setRunning(isRunning: boolean): void {
    this.isRunning = isRunning;
    this.stopButton.hidden = !isRunning;
    for (const button of this.runButtons) button.setAttribute("aria-disabled", String(isRunning));
    this.events.onChange();
  }

  private async run(wanted: Mode): Promise<void> {
    const { editor } = this;
    const text = editor.getSelection() || editor.getValue();
    const start = editor.somethingSelected() ? editor.indexFromPos(editor.getCursor("from")) : 0;
    if (this.isRunning || !text.trim()) return;
    const mode = wanted === "explain" && countParameters(text) ? "generic" : wanted;
    editor.closeHint();
    this.lastRun?.abort();
    this.lastRun = new AbortController();
    const { signal } = this.lastRun;

    this.output.replaceChildren();
    const answer: Answer =
      mode === "analyze" && countParameters(text)
        ? { error: { message: "The statement has parameters.", hint: GIVE_VALUES } }
        : await this.send(buildScript(mode, text), signal);
    this.output.replaceChildren(<div class="stack">{renderAnswer(mode, answer, signal)}</div>);
    // The statements may have changed the schema.
    this.completer = undefined;
    this.events.onRunEnd();
    // The server counts code points from 1, and the editor counts UTF-16 units from 0.
    const position = (answer.error?.position ?? 0) - PREFIXES[mode].length;
    if (position > 0) this.markError(start + [...text].slice(0, position - 1).join("").length);
  }

  private async send(script: Script, signal: AbortSignal): Promise<Answer> {
    const { database } = this;
    const began = performance.now();
    const showElapsed = (label: string): void =>
      this.status.replaceChildren(`${label} ${duration(performance.now() - began)} in ${database}`);
    const timer = setInterval(() => showElapsed("Running for"), 1000);
    this.status.replaceChildren(`Running in ${database}…`);
    this.setRunning(true);
    try {
      return await execute(script, database, ROWS_MAX, signal);
    } catch (cause) {
      const message = signal.aborted ? "You stopped the request." : ApiError.from(cause).message;
      return {
        error: {
          message,
          hint: "If the statements change data, check whether they committed before you repeat them.",
        },
      };
    } finally {
      clearInterval(timer);
      showElapsed("Took");
      this.setRunning(false);
    }
  }

  private markError(index: number): void {
    const { anchor, head } = this.editor.findWordAt(this.editor.posFromIndex(index));
    this.editor.markText(anchor, head, { className: "sql-error" });
    this.editor.scrollIntoView(anchor);
  }
}
