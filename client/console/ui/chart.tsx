// Line and bar charts in the colors of the theme, drawn by Chart.js.
import Chart from "chart.js/chart.min.js";
import type { ChartDataset, ChartOptions, Scale } from "chart.js";
import { h, patch } from "../base/dom";
import { bytes, dateTime, type Formatter } from "../base/format";
import { themeEvents, themeValue } from "../base/theme";

const COLOR_COUNT = 8;
const DAY_MS = 86_400_000;
const TICK_STEPS_MS = [
  1, 5, 15, 30, 60, 120, 300, 900, 1800, 3600, 10_800, 21_600, 43_200, 86_400,
].map((seconds) => seconds * 1000);

export interface Series {
  label: string;
  /** The index of the color. A node has the same color in every chart. */
  color: number;
  /** One value for each x. A null leaves a gap. */
  values: (number | null)[];
}

export interface ChartData {
  /** Times in milliseconds since 1970, or the names of categories. */
  x: number[] | string[];
  series: Series[];
}

interface ChartStyle {
  label: string;
  format: Formatter;
  type?: "line" | "bar";
  max?: number;
  isStacked?: boolean;
  /** Receives the time that the user has clicked. */
  onPick?: (time: number) => void;
}

export function Swatch({ color }: { color: number }): JSX.Element {
  return <i class="swatch" css={{ background: `var(--series-${color % COLOR_COUNT})` }} />;
}

/** Puts the ticks of a time axis on round local times. */
function placeTimeTicks(axis: Scale): void {
  const wanted = (axis.max - axis.min) / Math.max(axis.chart.width / 85, 2);
  const step = TICK_STEPS_MS.find((size) => size >= wanted) ?? Math.ceil(wanted / DAY_MS) * DAY_MS;
  const offset = new Date(axis.min).getTimezoneOffset() * 60_000;
  axis.ticks = [];
  for (
    let value = Math.ceil((axis.min - offset) / step) * step + offset;
    value <= axis.max;
    value += step
  ) {
    axis.ticks.push({ value });
  }
}

function labelTime(time: number, ticks: { value: number }[]): string {
  const date = new Date(time);
  const clock = date.toTimeString().slice(0, ticks.some(({ value }) => value % 60_000) ? 8 : 5);
  return clock === "00:00"
    ? date.toLocaleDateString("en-US", { month: "short", day: "numeric" })
    : clock;
}

/** Returns a power of two, so that the ticks of a byte axis are round in binary units. */
function byteStep({ series }: ChartData): number {
  const largest = Math.max(4, ...series.map(({ values }) => Math.max(...values.map(Number))));
  return 2 ** Math.ceil(Math.log2(largest / 4));
}

function buildOptions(data: ChartData, style: ChartStyle): ChartOptions<"line" | "bar"> {
  const { format, max, isStacked, onPick } = style;
  const isTime = typeof data.x[0] === "number";
  const ticks = {
    color: themeValue("muted"),
    font: { family: themeValue("sans"), size: 11 },
    maxRotation: 0,
  };
  const grid = { display: false, drawBorder: false };
  return {
    animation: false,
    maintainAspectRatio: false,
    interaction: { mode: "index", intersect: false },
    onClick: (_, [bar]) => bar && onPick?.(Number(data.x[bar.index])),
    scales: {
      x: isTime
        ? {
            type: "linear",
            bounds: "data",
            stacked: isStacked,
            grid,
            afterBuildTicks: placeTimeTicks,
            min: data.x.length === 1 ? Number(data.x[0]) - 60_000 : undefined,
            max: Number(data.x.at(-1)),
            ticks: { ...ticks, callback: (time, _, all) => labelTime(Number(time), all) },
          }
        : { type: "category", grid, ticks: { ...ticks, maxRotation: 45 } },
      y: {
        beginAtZero: true,
        stacked: isStacked,
        max,
        grid: { color: themeValue("line"), drawBorder: false, drawTicks: false },
        ticks: {
          ...ticks,
          padding: 8,
          maxTicksLimit: 5,
          stepSize: format === bytes ? byteStep(data) : undefined,
          callback: (value) => format(Number(value)),
        },
      },
    },
    plugins: {
      legend: { display: false },
      tooltip: {
        padding: 10,
        boxPadding: 4,
        usePointStyle: true,
        callbacks: {
          title: ([item]) => (item && isTime ? dateTime(item.parsed.x) : (item?.label ?? "")),
          label: ({ dataset, parsed }) => `${dataset.label}: ${format(parsed.y)}`,
        },
      },
    },
  };
}

function buildDataset(
  { label, color, values }: Series,
  { type, isStacked }: ChartStyle,
): ChartDataset<"line" | "bar", (number | null)[]> {
  const stroke = themeValue(`series-${color % COLOR_COUNT}`);
  if (isStacked) return { label, data: values, backgroundColor: stroke, categoryPercentage: 1 };
  if (type === "bar")
    return { label, data: values, backgroundColor: stroke, borderRadius: 3, maxBarThickness: 56 };
  // A value between two gaps has no line, so it needs a point.
  const radii = values.map((value, i) =>
    value !== null && (values[i - 1] ?? values[i + 1] ?? null) === null ? 1.5 : 0,
  );
  return {
    label,
    data: values,
    borderColor: stroke,
    backgroundColor: stroke,
    borderWidth: 1.75,
    borderJoinStyle: "round",
    pointRadius: radii.some(Boolean) ? radii : 0,
  };
}

export class ChartView {
  readonly element: JSX.Element;
  private readonly canvas: HTMLCanvasElement;
  private readonly legend = (<div class="legend" />);
  private readonly placeholder = (
    <p class="muted" hidden>
      No samples in this period yet
    </p>
  );
  private chart?: Chart<"line" | "bar", (number | null)[]>;
  private data?: ChartData;

  constructor(
    signal: AbortSignal,
    private readonly style: ChartStyle,
  ) {
    this.canvas = (<canvas role="img" aria-label={`Chart: ${style.label}`} />) as HTMLCanvasElement;
    this.element = (
      <div class="chart">
        <div class="plot">
          {this.canvas}
          {this.placeholder}
        </div>
        {this.legend}
      </div>
    );
    themeEvents.addEventListener("change", () => this.data && this.show(this.data), { signal });
    signal.addEventListener("abort", () => this.chart?.destroy());
  }

  show(data: ChartData): void {
    this.data = data;
    const hasValues = data.series.some(({ values }) => values.some((value) => value !== null));
    this.placeholder.hidden = hasValues;
    patch(
      this.legend,
      data.series.map(({ label, color, values }) => (
        <span>
          <Swatch color={color} />
          {label}{" "}
          {typeof data.x[0] === "number" && !this.style.isStacked && (
            <b>{this.style.format(values.at(-1) ?? values.at(-2))}</b>
          )}
        </span>
      )),
    );
    if (!hasValues) return;
    const config = {
      data: {
        labels: data.x as unknown[],
        datasets: data.series.map((series) => buildDataset(series, this.style)),
      },
      options: buildOptions(data, this.style),
    };
    if (this.chart) Object.assign(this.chart, config).update();
    else this.chart = new Chart(this.canvas, { type: this.style.type ?? "line", ...config });
  }
}
