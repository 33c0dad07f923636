// Writes CSV as in RFC 4180, either exactly as COPY reads it, or safely for a spreadsheet.
import type { Result } from "../base/api";

export type CsvStyle = "exact" | "spreadsheet";

/** The OIDs of the numbers, money and times. Their values can have a sign, but are no formulas. */
const SIGNED_TYPES = new Set([20, 21, 23, 700, 701, 790, 1082, 1114, 1184, 1186, 1700]);
const NUMBER = /^-?\d+(\.\d+)?(e[+-]?\d+)?$/;
/** It includes the texts that look guarded already, so that different texts stay different. */
const FORMULA = /^'*(\s*[=+\-@]|[\t\r])/;

/** NULL is an empty field, and an empty string is a pair of quotes. */
function field(value: string | null, isGuarded: boolean): string {
  if (value === null) return "";
  if (NUMBER.test(value)) return value;
  // The apostrophe keeps a spreadsheet from evaluating the text as a formula.
  const text = isGuarded && FORMULA.test(value) ? `'${value}` : value;
  return `"${text.replace(/"/g, '""')}"`;
}

export function toCsv({ columns, rows }: Result<string | null>, style: CsvStyle): string {
  const isForSpreadsheet = style === "spreadsheet";
  const guarded = columns.map((column) => isForSpreadsheet && !SIGNED_TYPES.has(column.type_oid));
  const lines = [
    columns.map(({ name }) => field(name, isForSpreadsheet)),
    ...rows.map((row) => row.map((value, index) => field(value, guarded[index] ?? true))),
  ];
  // COPY reads a blank line as a row with one NULL, but other programs skip it.
  const blank = isForSpreadsheet ? '""' : "";
  return lines.map((fields) => `${fields.join(",") || blank}\r\n`).join("");
}
