// The result of one statement in the SQL editor, as a table or a chart.
import type { Result } from "../base/api";
import { type Child, h, patch } from "../base/dom";
import { compact, integer, plural } from "../base/format";
import { type CsvStyle, toCsv } from "../model/csv";
import { ChartView } from "../ui/chart";
import { Choice } from "../ui/controls";
import { showDialog } from "../ui/dialog";
import { Card, Empty, Notice } from "../ui/parts";
import { PAGE_ROWS, Pager, Table } from "../ui/table";

const CELL_LENGTH = 500;
const CHART_ROWS = 1000;
const CHART_SERIES = 8;
const VIEWS = { table: "Table", bar: "Bars", line: "Lines" };

type Value = string | null;

function isNumeric(type: string): boolean {
  return /^(smallint|integer|bigint|real|double precision|numeric(\(.*\))?)$/.test(type);
}

function cell(name: string, value: Value): Child {
  if (value === null) return <i class="muted">NULL</i>;
  if (value.length <= CELL_LENGTH) return value;
  const showAll = (): void =>
    showDialog(
      name,
      <div class="code">
        <code class="sql">{value}</code>
      </div>,
    );
  return [
    `${value.slice(0, CELL_LENGTH)}… `,
    <button class="small" onclick={showAll}>
      Show all
    </button>,
  ];
}

function tableView({ columns, rows }: Result<Value>): JSX.Element {
  const view = <div class="result" />;
  const tableColumns = columns.map(({ name, type }, index) => ({
    title: name,
    style: isNumeric(type) ? "number" : "",
    cell: (row: Value[]) => cell(name, row[index] ?? null),
  }));
  const draw = (offset: number): void =>
    patch(view, [
      <Table columns={tableColumns} rows={rows.slice(offset, offset + PAGE_ROWS)} />,
      <Pager offset={offset} total={rows.length} onMove={draw} />,
    ]);
  draw(0);
  return view;
}

function showChart(
  body: Element,
  result: Result<Value>,
  type: "bar" | "line",
  signal: AbortSignal,
): void {
  const rows = result.rows.slice(0, CHART_ROWS);
  const numeric = [...result.columns.entries()].filter(
    ([index, column]) => index && isNumeric(column.type),
  );
  if (!numeric.length || !rows.length) {
    body.replaceChildren(
      <Empty icon="statements" title="There is nothing to chart">
        The first column gives the labels, and each further numeric column is a series.
      </Empty>,
    );
    return;
  }
  const chart = new ChartView(signal, { label: "Result", format: compact, type });
  const isCut = rows.length < result.rows.length || numeric.length > CHART_SERIES;
  body.replaceChildren(
    <div class="result">
      {isCut && (
        <Notice tone="info">
          A chart shows at most {integer(CHART_ROWS)} rows and {CHART_SERIES} series.
        </Notice>
      )}
      {chart.element}
    </div>,
  );
  chart.show({
    x: rows.map(([label]) => label?.slice(0, 40) ?? "NULL"),
    series: numeric.slice(0, CHART_SERIES).map(([index, { name }], color) => ({
      label: name,
      color,
      values: rows.map((row) => (row[index] === null ? null : Number(row[index]))),
    })),
  });
}

function download(result: Result<Value>, style: CsvStyle): void {
  const href = URL.createObjectURL(new Blob([toCsv(result, style)], { type: "text/csv" }));
  const file = result.truncated ? `first-${result.rows.length}-rows.csv` : "result.csv";
  (<a href={href} download={file} />).click();
  URL.revokeObjectURL(href);
}

/** `signal` aborts when the result is no longer shown. */
export function resultCard(result: Result<Value>, signal: AbortSignal): Child {
  const { columns, rows, command, truncated } = result;
  if (!columns.length)
    return (
      command && (
        <Notice tone="neutral">
          <code>{command}</code>
        </Notice>
      )
    );
  // A statement without a command tag has failed, so its rows are incomplete.
  if (!command) return null;
  const body = <div>{tableView(result)}</div>;
  const onChange = (view: keyof typeof VIEWS): void =>
    view === "table"
      ? body.replaceChildren(tableView(result))
      : showChart(body, result, view, signal);
  const tools = [
    <Choice label="View" options={VIEWS} value="table" onChange={onChange} />,
    <button title="For a spreadsheet" onclick={() => download(result, "spreadsheet")}>
      Download CSV
    </button>,
    <button title="For COPY and other programs" onclick={() => download(result, "exact")}>
      Download exact CSV
    </button>,
  ];
  const title = truncated
    ? `The first ${integer(rows.length)} of ${integer(result.row_count)} rows`
    : plural(rows.length, "row");
  return (
    <Card title={title} tools={tools}>
      {body}
    </Card>
  );
}
