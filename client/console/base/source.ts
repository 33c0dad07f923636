// Data that is loaded again at an interval. Each source has its own requests, so a slow or failing
// one does not hold up the rest of a page. Nothing is loaded in a hidden tab or during a pause.
import { ApiError, describeRights } from "./api";

const RETRY_MS = 5_000;
const resumeEvents = new EventTarget();
let paused = false;

export function isPaused(): boolean {
  return paused;
}

export function setPaused(value: boolean): void {
  paused = value;
  resumeEvents.dispatchEvent(new Event("change"));
}

export class Source<T> {
  /** The last value that was loaded. It remains when a later attempt fails, unless that is refused. */
  value?: T;
  error?: ApiError;
  /** How many attempts in a row have failed. */
  failureCount = 0;
  /** The role's rights before the last attempt, if that attempt repeated a refused one. */
  private triedRights?: string;
  private readonly events = new EventTarget();
  private request?: AbortController;
  private timer?: number;
  private isDue = false;

  /** The source stops when `signal` aborts. With an interval of 0, it loads only once. */
  constructor(
    private readonly signal: AbortSignal,
    private readonly intervalMs: number,
    private readonly load: (signal: AbortSignal) => Promise<T>,
  ) {
    document.addEventListener("visibilitychange", () => this.refreshIfDue(), { signal });
    resumeEvents.addEventListener("change", () => this.refreshIfDue(), { signal });
    signal.addEventListener("abort", () => this.stop());
    void this.refresh();
  }

  /** Calls `listener` now and after each attempt to load, until `signal` aborts. */
  watch(listener: () => void, signal = this.signal): void {
    this.events.addEventListener("change", listener, { signal });
    listener();
  }

  /** Loads at once. A request that is still running is abandoned. */
  async refresh(): Promise<void> {
    this.stop();
    if (this.signal.aborted) return;
    this.request = new AbortController();
    const { signal } = this.request;
    try {
      const value = await this.load(signal);
      if (signal.aborted) return;
      this.value = value;
      this.error = this.triedRights = undefined;
      this.failureCount = 0;
    } catch (cause) {
      if (signal.aborted) return;
      this.error = ApiError.from(cause);
      this.failureCount++;
      if (this.error.isForbidden) this.value = undefined;
    }
    this.schedule();
    this.events.dispatchEvent(new Event("change"));
  }

  /** Forgets the value and loads again, because the user has asked for something else. */
  restart(): void {
    this.value = this.error = undefined;
    this.events.dispatchEvent(new Event("change"));
    void this.refresh();
  }

  /** Each refusal is written to the audit log, so a request is repeated only with other rights. */
  private async refreshIfRightsChanged(): Promise<void> {
    this.stop();
    this.request = new AbortController();
    const { signal } = this.request;
    const rights = await describeRights(signal).catch(() => this.triedRights);
    if (signal.aborted) return;

    if (rights === this.triedRights) {
      this.schedule();
    } else {
      this.triedRights = rights;
      await this.refresh();
    }
  }

  private schedule(): void {
    const delayMs = this.error ? RETRY_MS : this.intervalMs;
    if (!delayMs) return;
    this.timer = setTimeout(() => {
      this.isDue = true;
      this.refreshIfDue();
    }, delayMs);
  }

  private refreshIfDue(): void {
    if (!this.isDue || paused || document.hidden) return;
    void (this.error?.isForbidden ? this.refreshIfRightsChanged() : this.refresh());
  }

  private stop(): void {
    this.isDue = false;
    clearTimeout(this.timer);
    this.request?.abort();
  }
}
