// Finds the parameters of a statement that comes from the statistics, such as $1.

const TOKEN =
  /--.*|\/\*[^]*?\*\/|[Ee]'(?:[^'\\]|\\[^]|'')*'|'[^']*'|"[^"]*"|(\$(?:[\p{L}_][\p{L}\d_]*)?\$)[^]*?\1|[\p{L}_][\p{L}\d_$]*|\$\d+/gu;
const PARAMETERS_MAX = 65_535;

/** Returns the highest number of a parameter, or 0. It ignores strings, comments and names. */
export function countParameters(sql: string): number {
  let count = 0;
  for (const token of sql.match(TOKEN) ?? []) {
    if (/^\$\d/.test(token)) count = Math.max(count, Number(token.slice(1)));
  }
  return Math.min(count, PARAMETERS_MAX);
}
