// Stages incidents on three nodes. Each one is diagnosed from the overview in at most three clicks,
// and with the query that the manual gives for it.
// Usage: node incidents.mjs CLUSTER_DIR [all]
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { readFileSync, rmSync } from "node:fs";
import { setTimeout as pause } from "node:timers/promises";
import { Browser } from "./browser.mjs";
import { eventually, openSession, runSteps, sql } from "./support.mjs";

const [directory, scope] = process.argv.slice(2);
const nodes = readFileSync(`${directory}/demo.log`, "utf8")
  .match(/(?<=^node \d+ ).*/gm)
  .map((line) => Object.fromEntries(line.split(" ").map((field) => field.split("="))));
const [first, second, third] = nodes;
const browser = await new Browser().start(`${directory}/profile`);
const open = (page) => browser.open(`http://${first.http}/#/${page}`);

/** Waits until the query under a heading of the troubleshooting page gives the expected output. */
function manualFinds(heading, expected) {
  const section = readFileSync("docs/operate/troubleshooting.md", "utf8").split(
    `### ${heading}\n`,
  )[1];
  const [, query] = /```sql\n(.*?)```/s.exec(section);
  return eventually(`${query} gives ${expected}`, () => {
    assert.match(sql(first.sql, query), expected);
    return true;
  });
}

async function screenshots(name) {
  if (!process.env.SCREENSHOTS) return;
  for (const width of [390, 1400]) {
    await browser.resize(width, 1200);
    for (const theme of ["dark", "light"]) {
      await browser.preferTheme(theme);
      await browser.screenshot(`${process.env.SCREENSHOTS}/${name}-${width}-${theme}.png`);
    }
  }
}

/** Opens the overview, and follows one of its alerts. */
async function followAlert(text) {
  await open("overview");
  await browser.see(text, ".alert");
  await screenshots(`overview-${text.replaceAll(" ", "-")}`);
  await browser.click(text, ".alert");
}

/** Runs a query over and over in the background. */
function repeat(query) {
  return openSession(second.sql, `\\o /dev/null\n${query} \\watch 0.01`);
}

function freeze({ pid }) {
  process.on("exit", () => process.kill(pid, "SIGCONT"));
  process.kill(pid, "SIGSTOP");
}

async function demoLogin() {
  await open("overview");
  await browser.click("Log in");
  await browser.see("Overview", "h1");
}

async function lockChain() {
  sql(
    first.sql,
    "CREATE TABLE accounts (id int PRIMARY KEY, balance int); INSERT INTO accounts VALUES (1, 0), (2, 0)",
  );
  const update = (id) =>
    `UPDATE accounts SET balance = balance + 10 WHERE id = ${id} RETURNING 'locked';`;
  const head = await openSession(second.sql, `BEGIN; ${update(1)}`);
  await eventually("the first lock is taken", () => head.output.includes("locked"));
  const middle = await openSession(third.sql, `BEGIN; ${update(2)} ${update(1)} COMMIT;`);
  await eventually("the second lock is taken", () => middle.output.includes("locked"));
  const tail = await openSession(first.sql, update(2));
  await manualFinds(
    "A lock chain",
    new RegExp(`${middle.pid}\\|${head.pid}\\|public.accounts\\|.*idle in transaction`),
  );

  await followAlert("blocked session");
  await browser.see(`Session ${head.pid} blocks 2 sessions`);
  await browser.see("a row lock on public.accounts");
  await screenshots("lock-chain");
  await browser.click(`Terminate ${head.pid}`);
  await browser.click("Terminate the session");
  await eventually("the last session proceeds", () => tail.output.includes("locked"));
}

async function missingIndex() {
  sql(
    first.sql,
    `
    CREATE TABLE orders (id int PRIMARY KEY, customer int, total int);
    INSERT INTO orders SELECT g, g * 7919::int8 % 50000, g FROM generate_series(1, 300000) g;
    ANALYZE orders`,
  );
  const load = await repeat("SELECT sum(total) FROM orders WHERE customer = 4242");
  await manualFinds("A missing index", /^SELECT sum\(total\) FROM orders/);

  await followAlert("Missing index");
  await browser.see("CREATE INDEX");
  await screenshots("missing-index");
  await browser.click("Show the plans");
  await browser.see("rows to return", ".plan");
  await browser.see("customer", ".plan");
  load.close();
}

async function planRegression() {
  sql(
    first.sql,
    `
    CREATE TABLE users (id int PRIMARY KEY, email text);
    INSERT INTO users SELECT g, md5(g::text) FROM generate_series(1, 200000) g;
    CREATE INDEX users_email ON users (lower(email));
    ANALYZE users`,
  );
  const load = await repeat(
    "SELECT id FROM users WHERE lower(email) = 'c4ca4238a0b923820dcc509a6f75849b'",
  );
  await eventually("the statement has a history", async () => {
    await pause(500);
    return (
      sql(
        first.sql,
        "SELECT calls FROM pg_stat_statements WHERE query LIKE 'SELECT id FROM users%'",
      ) > 500
    );
  });
  sql(first.sql, "DROP INDEX users_email");
  await manualFinds("A plan regression", /FROM users.*\n.*FROM users/);

  await followAlert("Slower statement");
  await browser.see("Slower statement", "h2");
  await screenshots("slower-statement");
  await browser.click("Show the plans");
  await browser.see("as slow as plan 1");
  await browser.see("users_email", ".plan");
  await screenshots("plan-regression");
  load.close();
}

/** The second node's store is a small file system of its own. */
async function fillingDisk() {
  const filler = `${second.store}/filler`;
  const script = 'while head -c 3M /dev/zero; do sleep 0.2; done >"$0"';
  const writer = spawn("sh", ["-c", script, filler]);
  process.on("exit", () => writer.kill());
  await manualFinds("A filling disk", /^2\|/m);
  await followAlert("Disk filling up");
  await browser.see("Show node 2");
  await screenshots("filling-disk");
  await browser.click("Show node 2");
  await browser.see("of 2 GiB");
  writer.kill();
  rmSync(filler);
}

const cellsOf = (name) =>
  browser.run(
    (wanted) =>
      [...document.querySelectorAll("tbody tr")]
        .map((row) => [...row.cells].map((cell) => cell.textContent))
        .find(([table]) => table === `public.${wanted}`),
    name,
  );
const openTable = (name) => browser.visit(`table?database=cairn&schema=public&name=${name}`);

async function splitTable() {
  sql(
    first.sql,
    `CREATE TABLE words (word text PRIMARY KEY);
     INSERT INTO words SELECT repeat(chr(g), 150) FROM generate_series(97, 122) g;`,
  );
  await openTable("words");
  await browser.see("n3", "td .chip");
  sql(first.sql, "SELECT cairn_tablet_split('words', ARRAY[word]) FROM words WHERE word ~ '^[gnt]'");
  await browser.see("') to end", "td");
  await browser.resize(1280);
  await browser.until(() =>
    [...document.querySelectorAll(".scroll")].every((box) => box.scrollWidth <= box.clientWidth),
  );
  await browser.resize(1400);
}

async function tabletCounts() {
  sql(
    first.sql,
    `CREATE TABLE logs (day int PRIMARY KEY) PARTITION BY RANGE (day);
     CREATE TABLE old_logs PARTITION OF logs FOR VALUES FROM (0) TO (10) WITH (tablets = 2);
     CREATE TABLE new_logs PARTITION OF logs DEFAULT PARTITION BY RANGE (day);
     CREATE TABLE newest_logs PARTITION OF new_logs DEFAULT;
     INSERT INTO logs SELECT generate_series(0, 29);
     SELECT cairn_tablet_split('old_logs', '{5}');`,
  );
  // A node learns of a split shortly after the group has made it.
  await eventually("the node knows the split", () =>
    sql(first.sql, "SELECT 1 FROM cairn_tablets WHERE relation = 'old_logs'::regclass OFFSET 3"),
  );
  await browser.visit("tables");
  assert.equal((await cellsOf("words")).at(-1), "4");
  const [rows, size, , tablets] = (await cellsOf("logs")).slice(-4);
  assert.deepEqual([rows, size, tablets], ["30", "16 KiB", "5"]);
  await openTable("logs");
  for (const name of ["old_logs", "newest_logs", "logs_pkey"]) await browser.see(name, "td");
}

async function regionCards() {
  sql(first.sql, "CREATE TABLESPACE worldwide LOCATION '' WITH (regions = 'fra,ams,iad', survive = 'region')");
  await browser.visit("nodes");
  for (const text of ["To iad", "1 of 1 up", "worldwide"]) await browser.see(text, "table");
}

async function frozenNode() {
  await open("overview");
  await browser.see("All 3 nodes are up");
  await browser.see("survives the loss of any one node, or of any one zone");
  await openTable("accounts");
  freeze(third);
  await browser.see("n3", "td .chip.missing");
  await manualFinds("A frozen node", /^3\|f/m);

  await followAlert("Node 3 is not answering");
  await browser.see("may be frozen");
  await browser.see("cairnctl node replace 3");
  await browser.see("Under-replicated");
  await screenshots("frozen-node");
  const pages = {
    tables: "accounts",
    statements: "accounts",
    sessions: "node 1",
    jobs: "No job is running",
  };
  for (const [page, text] of Object.entries(pages)) {
    await open(page);
    await browser.see(text, ".card");
    await browser.see("no answer from node 3");
  }
}

async function eventSearch() {
  await browser.visit("history?events=node&search=Node+lost");
  await browser.see("considered down. node 3", "td");
  await browser.click("Hour");
  await browser.see("Hour", "[aria-pressed=true]");
  await browser.until(() => location.hash === "#/history?period=hour&events=node&search=Node+lost");
  await browser.see("Nodes", "[aria-pressed=true]");
}

/** The page's requests for the status wait until it gives up, as on a very busy node. */
async function lateAnswers() {
  await browser.visit("nodes");
  await browser.run(() => {
    const { fetch } = globalThis;
    globalThis.fetch = (path, options) =>
      path.startsWith("status")
        ? new Promise((_, reject) => options.signal.addEventListener("abort", reject))
        : fetch(path, options);
  });
  const firstReport = await browser.until(() => {
    const text = document.querySelector("main").textContent;
    return text.includes("did not answer a request in time") && text;
  });
  assert.doesNotMatch(firstReport, /serves this console/);
  await browser.see("serves this console is not answering");
  assert.match(await browser.text("[role=alert]"), /answered last: node 2$/);
}

async function lostMajority() {
  await open("nodes");
  freeze(second);
  await browser.click("Node 2");
  await browser.see("No majority of the nodes is up");
  assert.doesNotMatch(await browser.text(), /node replace/);

  const log = () => readFileSync(`${first.store}.log`, "utf8");
  await eventually("the node reports a problem", () => / event=trouble .*majority/.test(log()));
  for (const { pid } of [second, third]) process.kill(pid, "SIGCONT");
  await browser.visit("history?events=health");
  await browser.see("The node has a new health problem. kind: ", "td");
}

const withHistory = scope === "all" && { fillingDisk, missingIndex, planRegression };
const tables = { splitTable, tabletCounts, regionCards };
const outage = { frozenNode, eventSearch, lateAnswers, lostMajority };
await runSteps({ demoLogin, lockChain, ...withHistory, ...tables, ...outage }, browser);
