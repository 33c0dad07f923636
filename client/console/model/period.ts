// A range of time that the user has chosen, and its division into the bars of a chart.

export const PRESETS = { minutes: "15 min", hour: "Hour", day: "Day", week: "Week" };
export type Preset = keyof typeof PRESETS;

const PRESET_MINUTES: Record<Preset, number> = { minutes: 15, hour: 60, day: 1440, week: 10_080 };
const BARS_MAX = 120;
const STEP_SECONDS = [1, 2, 5, 10, 30, 60, 120, 300, 900, 1800, 3600, 7200, 21_600];

/** All times are in milliseconds since 1970. */
export interface Period {
  from: number;
  to: number;
  /** The width of a bar. */
  step: number;
  /** It is set if the period ends now. */
  preset?: Preset;
}

/** Reads the parameters "from" and "to", or else "period". The default is the last day. */
export function readPeriod(params: URLSearchParams, now: number): Period {
  const [start, end] = [Date.parse(params.get("from") ?? ""), Date.parse(params.get("to") ?? "")];
  const named = (Object.keys(PRESETS) as Preset[]).find((key) => key === params.get("period"));
  const preset = start < end ? undefined : (named ?? "day");
  const [from, to] = preset ? [now - PRESET_MINUTES[preset] * 60_000, now] : [start, end];
  const wanted = Math.ceil((to - from) / 1000 / BARS_MAX);
  return { from, to, preset, step: 1000 * (STEP_SECONDS.find((s) => s >= wanted) ?? wanted) };
}

/** Returns the start of each bar. */
export function barTimes({ from, to, step }: Period): number[] {
  const first = Math.floor(from / step);
  return Array.from({ length: Math.floor(to / step) - first + 1 }, (_, i) => (first + i) * step);
}

/** Sampled time between two bars, which are numbered from 1970 on. */
export interface Span {
  first: number;
  last: number;
  seconds: number;
}

/** Returns the average number of sessions in each bar. */
export function spread(period: Period, spans: Span[]): number[] {
  return barTimes(period).map((time) => {
    const bar = time / period.step;
    let seconds = 0;
    for (const span of spans) {
      if (span.first <= bar && bar <= span.last)
        seconds += span.seconds / (span.last - span.first + 1);
    }
    return (seconds * 1000) / period.step;
  });
}
