// @ts-check
// analytics.mjs loads an analytical workload into Cairn and DuckDB, and compares their CPU times
// and results query by query. Run it without arguments for its usage.
import { spawn } from 'node:child_process';
import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { availableParallelism } from 'node:os';
import { join, parse, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { parseArgs } from 'node:util';

const USAGE = `usage: DUCKDB_HOME=DIR node analytics.mjs load|run|live WORKLOAD_DIR [options]

WORKLOAD_DIR contains schema.sql, a file TABLE.tbl for each table (fields separated by |, an empty
field is NULL), queries/NAME.sql, and optionally keys.sql, which only Cairn runs after the load.

"live" acts as "run", repeats each query once after 1% of Cairn's rows were updated, and then runs
the queries beside a writer. The answers stay the same, but the data is no longer freshly loaded.

  --demo FILE      The output of "cairnd demo --no-shell", which names the nodes on this machine.
  --duckdb FILE    DuckDB's database file. DUCKDB_HOME is where @duckdb/node-api is installed.
  --tablets N      load: create each table with N tablets.
  --only REGEX     run: only the queries whose names match.
  --repeat N       run: report the median of N runs after a warm-up, or with 0 the first run.
                   The runs go through the nodes in turn. Default: 3
  --rate N         live: the writer's transactions per second, each of five rows. Default: 100
  --set SQL        run: statements for each Cairn session, such as "SET statement_mem_limit = '64MB'".`;

/**
 * @typedef {{cpu: number[], elapsed: number, bytes: number, rows: string[][]}} Run
 *     The times are in milliseconds, and `cpu` has one entry for each node.
 * @typedef {{run: (sql: string) => Promise<Run>, close: () => void}} Engine
 * @typedef {{pid: string, sql: string, http: string}} Node
 */

/** @type {(values: number[]) => number} */
const sum = values => values.reduce((a, b) => a + b, 0);
/** @type {(path: string) => string} */
const read = path => readFileSync(path, 'utf8');

/** @type {(node: Node) => number} */
function cpuTime({ pid }) {
  const threads = readdirSync(`/proc/${pid}/task`);
  return sum(threads.map(id => parseInt(read(`/proc/${pid}/task/${id}/schedstat`)))) / 1e6;
}

/** @type {(node: Node) => Promise<number>} */
async function bytesSent({ http }) {
  const text = await (await fetch(`http://${http}/metrics`)).text();
  return sum([...text.matchAll(/^cairn_rpc_bytes_sent_total\S* (\S+)/gm)].map(m => Number(m[1])));
}

/** @type {(url: string) => {ask: (sql: string) => Promise<string[][]>, close: () => void}} */
function openSession(url) {
  const psql = spawn('psql', ['-XqAt', '-F', '\x1f', url], { stdio: ['pipe', 'pipe', 'inherit'] });
  const lines = createInterface({ input: psql.stdout })[Symbol.asyncIterator]();
  return {
    async ask(sql) {
      psql.stdin.write(`\\set LAST_ERROR_MESSAGE ''\n${sql}\n;\n\\echo @@end :LAST_ERROR_MESSAGE\n`);
      const rows = [];
      for (;;) {
        const { value, done } = await lines.next();
        if (done) throw new Error(`the connection to ${url} has ended`);
        if (!value.startsWith('@@end')) rows.push(value.split('\x1f'));
        else if (value.slice(5).trim()) throw new Error(value.slice(5).trim());
        else return rows;
      }
    },
    close: () => psql.stdin.end(),
  };
}

/** @type {(demoOutput: string) => Node[]} */
function findNodes(demoOutput) {
  const found = read(demoOutput).matchAll(/^node \d+ pid=(\d+) sql=(\S+) .*http=(\S+)/gm);
  const nodes = [...found].map(([, pid, sql, http]) => ({ pid, sql, http }));
  if (!nodes.length) throw new Error(`${demoOutput} names no node`);
  return nodes;
}

/** @type {(demoOutput: string, settings: string) => Promise<Engine>} */
async function openCairn(demoOutput, settings) {
  const nodes = findNodes(demoOutput);
  const sessions = nodes.map(node => openSession(node.sql));
  for (const session of sessions) await session.ask(settings);
  const shipped = async () => (nodes.length > 1 ? sum(await Promise.all(nodes.map(bytesSent))) : 0);
  let turn = 0;
  return {
    async run(sql) {
      const bytes = await shipped();
      const before = nodes.map(cpuTime);
      const begun = performance.now();
      const rows = await sessions[turn++ % nodes.length].ask(sql);
      const elapsed = performance.now() - begun;
      const cpu = nodes.map((node, i) => cpuTime(node) - before[i]);
      return { cpu, elapsed, bytes: (await shipped()) - bytes, rows };
    },
    close: () => sessions.forEach(session => session.close()),
  };
}

/** @type {(file: string, access: string) => Promise<Engine>} */
async function openDuckdb(file, access) {
  const require = createRequire(resolve(process.env.DUCKDB_HOME ?? '.', 'any.js'));
  const instance = await require('@duckdb/node-api').DuckDBInstance.create(file, {
    threads: String(availableParallelism()),
    access_mode: access,
    autoinstall_known_extensions: 'false',
  });
  const connection = await instance.connect();
  // These settings give PostgreSQL's results.
  await connection.run("SET default_null_order = 'nulls_last_on_asc_first_on_desc'");
  await connection.run('SET integer_division = true');
  return {
    async run(sql) {
      /** @type {Run} */
      const run = { cpu: [0], elapsed: 0, bytes: 0, rows: [] };
      for (const statement of sql.replace(/^--.*/gm, '').split(/;\s*$/m).filter(s => s.trim())) {
        const before = process.cpuUsage();
        const begun = performance.now();
        const result = await connection.run(statement);
        run.elapsed += performance.now() - begun;
        run.cpu[0] += sum(Object.values(process.cpuUsage(before))) / 1000;
        /** @type {unknown[][]} */
        const rows = await result.getRows();
        for (const row of rows) run.rows.push(row.map(value => String(value ?? '')));
      }
      return run;
    },
    close: () => (connection.closeSync(), instance.closeSync()),
  };
}

/** Ignores the padding of char(n), and the digits that DuckDB's floating point loses.
 * @type {(a: string, b: string) => boolean} */
function sameValue(a, b) {
  if (a.trimEnd() === b.trimEnd()) return true;
  if (!a.trim() || !b.trim() || !/[.e]/.test(a + b)) return false;
  return Math.abs(Number(a) - Number(b)) <= 1e-9 * Math.abs(Number(a));
}

/** The order may differ, because ORDER BY can have ties.
 * @type {(ours: string[][], theirs: string[][]) => boolean} */
function sameRows(ours, theirs) {
  const left = [...theirs];
  return ours.length === theirs.length && ours.every(row => {
    const at = left.findIndex(other => row.every((value, i) => sameValue(value, other[i])));
    return at >= 0 && left.splice(at, 1);
  });
}

/** Returns the run with the median CPU time.
 * @type {(engine: Engine, sql: string, repeat: number) => Promise<Run>} */
async function measure(engine, sql, repeat) {
  const runs = [await engine.run(sql)];
  for (let i = 0; i < repeat; i++) runs[i] = await engine.run(sql);
  return runs.sort((a, b) => sum(a.cpu) - sum(b.cpu))[(runs.length - 1) >> 1];
}

/** @type {(what: string, ours: number[], theirs: number[]) => void} */
function printRatios(what, ours, theirs) {
  const ratios = ours.map((time, i) => time / theirs[i]);
  const mean = Math.exp(sum(ratios.map(Math.log)) / ratios.length);
  console.log(`${what} over DuckDB's: ${mean.toFixed(2)} in the geometric mean,`,
    `${(sum(ours) / sum(theirs)).toFixed(2)} in total, ${Math.max(...ratios).toFixed(1)} at most`);
}

/** @type {(ours: Run[], theirs: Run[]) => void} */
function printSummary(ours, theirs) {
  const byNode = ours[0].cpu.map((_, i) => sum(ours.map(run => run.cpu[i])));
  console.log(`${ours.length} queries: ${sum(byNode).toFixed(0)} ms of CPU time,`,
    `${sum(ours.map(run => run.elapsed)).toFixed(0)} ms elapsed,`,
    `${(sum(ours.map(run => run.bytes)) / 1e6).toFixed(1)} MB shipped`);
  if (byNode.length > 1) {
    const busiest = sum(ours.map(run => Math.max(...run.cpu))) / sum(byNode);
    console.log(`The busiest node of each query did ${(100 * busiest).toFixed(0)} % of the work.`);
  }
  if (!theirs.length) return;
  printRatios('CPU time', ours.map(run => sum(run.cpu)), theirs.map(run => sum(run.cpu)));
  printRatios('Elapsed time', ours.map(run => run.elapsed), theirs.map(run => run.elapsed));
}

/** Returns the number of queries that failed or whose results differ.
 * @type {(files: string[], cairn: Engine, duckdb: Engine | null, repeat: number) => Promise<number>} */
async function runQueries(files, cairn, duckdb, repeat) {
  /** @type {(...cells: (string | number)[]) => void} */
  const print = (...cells) =>
    console.log(cells.map(c => (typeof c === 'number' ? c.toFixed(2) : c).padStart(11)).join(''));
  /** @type {Run[][]} */
  const [ours, theirs] = [[], []];
  let bad = 0;
  print('query', 'CPU ms', 'elapsed', 'MB', ...(duckdb ? ['DuckDB CPU', 'ratio', 'result'] : []));
  for (const file of files) {
    try {
      const run = await measure(cairn, read(file), repeat);
      const peer = duckdb && await measure(duckdb, read(file), repeat);
      const same = !peer || sameRows(run.rows, peer.rows);
      ours.push(run);
      if (peer) theirs.push(peer);
      if (!same) bad++;
      print(parse(file).name, sum(run.cpu), run.elapsed, run.bytes / 1e6,
        ...(peer ? [peer.cpu[0], sum(run.cpu) / peer.cpu[0], same ? 'same' : 'DIFFERENT'] : []));
    } catch (error) {
      print(parse(file).name, `  ${String(error).split('\n')[0]}`);
      bad++;
    }
  }
  if (ours.length) printSummary(ours, theirs);
  console.log(`${bad} of ${files.length} queries failed or gave a different result.`);
  return bad;
}

/** Runs `report` after 1% of the rows were updated, and again while further rows are updated.
 * Returns the sum of its results.
 * @type {(nodes: Node[], rate: number, report: (isFirstRun: boolean) => Promise<number>) => Promise<number>} */
async function runLive(nodes, rate, report) {
  const writers = Array.from({ length: 6 }, (_, i) => openSession(nodes[i % nodes.length].sql));
  const script = read(join(process.argv[1], '../analytics/changes.sql'));
  const [first, later] = [await writers[0].ask(script), await writers[0].ask(script)];
  if (!first.length || !later.length) throw new Error('the tables are too small to update 1% of them');
  await Promise.all(writers.map((writer, i) =>
    writer.ask(first.filter((_, k) => k % writers.length === i).join('\n'))));
  console.log(`\n1% updated in ${first.length} transactions, first run`);
  let failures = await report(true);

  console.log('\nBeside a writer, whose CPU time is included');
  const begun = performance.now();
  let [started, committed, isDone] = [0, 0, false];
  const writing = Promise.all(writers.map(async writer => {
    while (!isDone) {
      const number = started++;
      await new Promise(wake => setTimeout(wake, Math.max(0, begun + 1000 * number / rate - performance.now())));
      await writer.ask(later[number % later.length][0]);
      committed++;
    }
    writer.close();
  }));
  failures += await report(false);
  isDone = true;
  console.log(`The writer committed ${(1000 * committed / (performance.now() - begun)).toFixed(0)} transactions per second.`);
  await writing;
  return failures;
}

/** @type {(dir: string, cairn: Engine | null, duckdb: Engine | null, tablets?: string) => Promise<void>} */
async function load(dir, cairn, duckdb, tablets) {
  const schema = read(join(dir, 'schema.sql'));
  await cairn?.run(tablets ? schema.replace(/\);/g, `) WITH (tablets = ${Number(tablets)});`) : schema);
  await duckdb?.run(schema);
  for (const file of readdirSync(dir).filter(name => name.endsWith('.tbl'))) {
    const copy = `copy ${parse(file).name} from '${resolve(dir, file).replaceAll("'", "''")}'`;
    console.log(`loading ${file}`);
    // A failed \copy does not always set LAST_ERROR_MESSAGE, so it has to end the session.
    await cairn?.run(`\\set ON_ERROR_STOP on\n\\${copy} (format csv, delimiter '|')`);
    await duckdb?.run(`${copy} (delimiter '|', header false, auto_detect false, allow_quoted_nulls false)`);
  }
  if (existsSync(join(dir, 'keys.sql'))) await cairn?.run(read(join(dir, 'keys.sql')));
  await cairn?.run('VACUUM ANALYZE');
  await duckdb?.run('CHECKPOINT');
}

async function main() {
  const { values: options, positionals: [command, dir] } = parseArgs({
    allowPositionals: true,
    options: {
      demo: { type: 'string' },
      duckdb: { type: 'string' },
      tablets: { type: 'string' },
      only: { type: 'string' },
      repeat: { type: 'string' },
      rate: { type: 'string' },
      set: { type: 'string' },
    },
  });
  const [repeat, rate] = [Number(options.repeat ?? 3), Number(options.rate ?? 100)];
  const isRun = command === 'run' || command === 'live';
  if (!dir || !(rate > 0) || !(isRun ? options.demo : command === 'load' && (options.demo ?? options.duckdb))) {
    console.error(USAGE);
    process.exit(2);
  }
  const cairn = options.demo ? await openCairn(options.demo, options.set ?? '') : null;
  const duckdb = options.duckdb ? await openDuckdb(options.duckdb, isRun ? 'read_only' : 'read_write') : null;
  let failures = 0;
  if (command === 'load') {
    await load(dir, cairn, duckdb, options.tablets);
  } else if (cairn) {
    const names = readdirSync(join(dir, 'queries')).filter(name => parse(name).name.match(options.only ?? ''));
    const files = names.sort().map(name => join(dir, 'queries', name));
    /** @type {(isFirstRun: boolean) => Promise<number>} */
    const report = isFirstRun => runQueries(files, cairn, duckdb, isFirstRun ? 0 : repeat);
    failures = await report(false);
    if (command === 'live' && options.demo) failures += await runLive(findNodes(options.demo), rate, report);
  }
  cairn?.close();
  duckdb?.close();
  return failures ? 1 : 0;
}

main().then(status => { process.exitCode = status; });
