// @ts-check
// duckdb.mjs: plays a script of engine.sh in DuckDB, and prints as psql does.
//
//   DUCKDB_HOME=DIR node duckdb.mjs DATABASE_FILE THREADS <SCRIPT
//
// DIR is where `npm install @duckdb/node-api` was run. A statement ends with a line that ends in a semicolon.
// A line `--timeout MS` makes each later statement fail after that time.
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { resolve } from 'node:path';

const require = createRequire(resolve(process.env.DUCKDB_HOME ?? '.', 'any.js'));
const { DuckDBInstance } = require('@duckdb/node-api');
const [file, threads] = process.argv.slice(2);
const instance = await DuckDBInstance.create(file, { threads, autoinstall_known_extensions: 'false' });
const connection = await instance.connect();
let timeoutMs = 0;

/**
 * The time is that until all rows are there; making JavaScript's values of them is not counted.
 * @param {string} sql
 * @returns {Promise<void>}
 */
async function run(sql) {
  const timer = timeoutMs ? setTimeout(() => connection.interrupt(), timeoutMs) : undefined;
  try {
    const begun = process.hrtime.bigint();
    const result = await connection.run(sql);
    const ms = Number(process.hrtime.bigint() - begun) / 1e6;
    /** @type {unknown[][]} */
    const rows = await result.getRows();
    console.log([...rows.map(row => row.map(v => (v === null ? '' : String(v))).join('|')), `Time: ${ms} ms`].join('\n'));
  } catch (error) {
    console.log(`ERROR: ${String(error).split('\n')[0]}`);
  }
  clearTimeout(timer);
}

let statement = '';
for (const line of readFileSync(0, 'utf8').split('\n')) {
  if (line.startsWith('--: ')) console.log(line.slice(4));
  if (line.startsWith('--timeout ')) timeoutMs = Number(line.slice('--timeout '.length));
  if (line.startsWith('--')) continue;
  statement += `${line}\n`;
  if (!line.trimEnd().endsWith(';')) continue;
  await run(statement);
  statement = '';
}
connection.closeSync();
instance.closeSync();
