// Stages incidents on three nodes, or diagnoses them after the nodes have restarted.
// Usage: node history.mjs CLUSTER_DIR stage|diagnose
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { Browser } from "./browser.mjs";
import { eventually, openSession, runSteps, sql } from "./support.mjs";

const [directory, phase] = process.argv.slice(2);
const nodes = readFileSync(`${directory}/demo.log`, "utf8")
  .match(/(?<=^node \d+ ).*/gm)
  .map((line) => Object.fromEntries(line.split(" ").map((field) => field.split("="))));
const browser = phase === "diagnose" ? await new Browser().start(`${directory}/profile`) : undefined;
const ask = (text) => sql(nodes[0].sql, text);
const until = (text) => eventually(text, () => ask(`SELECT ${text}`) === "t");
const client = (node, name, text) =>
  openSession(`${nodes[node].sql}?user=shop&application_name=${name}`, text);
const sampled = (name, sessions) =>
  until(`count(DISTINCT pid) = ${sessions} FROM cairn_history_waits WHERE seconds > 0.3
         AND application_name = '${name}' AND root_application_name = 'billing'`);

async function pileUp() {
  ask(`CREATE ROLE shop LOGIN; CREATE TABLE orders (id int PRIMARY KEY, status text);
       INSERT INTO orders SELECT generate_series(1, 100); ALTER TABLE orders OWNER TO shop;
       CREATE TABLE coupons (code text); DROP TABLE coupons`);
  const root = await client(2, "billing", "BEGIN; UPDATE orders SET status = 'hush' WHERE id = 7;");
  await until("count(backend_xid) = 1 FROM pg_stat_activity WHERE state = 'idle in transaction'");
  // After some runs, a node forwards such a statement to the leader of its row.
  const updates = [1, 2, 3, 4, 5, 7].map((id) => `UPDATE orders SET status = NULL WHERE id = ${id};`);
  for (const node of [0, 1]) await client(node, "checkout", updates.join("\n"));
  await sampled("checkout", 2);
  await client(1, "migration", "ALTER TABLE orders ADD COLUMN note text;");
  await sampled("migration", 1);
  for (const node of [0, 1, 2]) await client(node, "storefront", "SELECT status FROM orders WHERE id = 1;");
  await sampled("storefront", 3);
  root.close();
  await until("bool_and(state = 'idle') FROM pg_stat_activity WHERE usename = 'shop'");
}

async function deadlock() {
  const gate = await client(0, "gate", "SELECT pg_advisory_lock(1), 'closed';");
  await eventually("the gate closes", () => gate.output.includes("closed"));
  const begin = (id) => `BEGIN; SELECT FROM orders WHERE id = ${id} FOR UPDATE;
                         SELECT pg_advisory_xact_lock_shared(1);`;
  const sessions = [
    await client(1, "refunds", `${begin(1)} DELETE FROM orders WHERE id = 2; ROLLBACK;`),
    await client(2, "shipping", `${begin(2)} UPDATE orders SET status = 'hush' WHERE id = 1; ROLLBACK;`),
  ];
  await until("count(*) = 2 FROM pg_stat_activity WHERE wait_event = 'advisory'");
  gate.close();
  await eventually("a victim", () => sessions.some(({ output }) => output.includes("deadlock")));
  const log = () => nodes.map(({ store }) => readFileSync(`${store}.log`, "utf8")).join("");
  const [line] = await eventually("the log line", () => /event=deadlock .*/.exec(log()));
  assert.ok(line.includes(`Process ${sessions[0].pid}: DELETE FROM orders WHERE id = $1`), line);
  assert.ok(line.includes(`Process ${sessions[1].pid}: UPDATE orders SET status = $1`), line);
}

async function metrics() {
  const pages = await Promise.all(
    nodes.map(async ({ http }) => (await fetch(`http://${http}/metrics`)).text()),
  );
  const total = (name) =>
    pages.reduce((sum, page) => sum + Number(page.match(`\ncairn_${name}_total (.*)`)[1]), 0);
  assert.equal(total("txn_deadlocks"), 1);
  assert.ok(total("sql_lock_wait_us") > 0 && total("process_cpu_us") > 0);
}

function views() {
  assert.equal(
    ask(`SELECT relname, blocking_application_name, root_usename, root_state, root_query
         FROM cairn_history_waits WHERE application_name = 'storefront' AND pid IS NOT NULL
           AND root_application_name = 'billing' ORDER BY seconds DESC LIMIT 1`),
    "public.orders|migration|shop|idle in transaction|UPDATE orders SET status = $1 WHERE id = $2",
  );
  assert.equal(ask("SELECT application_name FROM cairn_history_deadlocks ORDER BY 1"), "refunds\nshipping");
  assert.doesNotMatch(ask("TABLE cairn_history_waits; TABLE cairn_history_deadlocks"), /hush/);
  assert.equal(
    ask(`SELECT sum(h.calls) FROM cairn_statement_history h JOIN pg_stat_statements USING (queryid)
         WHERE query LIKE 'SELECT status FROM orders%'`),
    "3",
  );
}

async function screenshots() {
  for (const [width, theme] of [[390, "dark"], [1400, "dark"], [1400, "light"]]) {
    await browser.resize(width, 2300);
    await browser.preferTheme(theme);
    await browser.screenshot(`${process.env.SCREENSHOTS}/history-${width}-${theme}.png`);
  }
}

async function page() {
  await browser.open(`http://${nodes[0].http}/#/overview`);
  await browser.click("Log in");
  await browser.click("History", "nav a");
  await browser.see("blocked 6 sessions", "h2");
  await browser.see("idle in transaction. Its last statement was:UPDATE orders", ".notice");
  await browser.see("Role shop · application billing · node 3", ".notice");
  await browser.see("behind ALTER TABLE orders", "td");
  await browser.see("1 deadlock", "h2");
  await browser.see("The node shut down.", "td");
  await browser.click("Zoom in");
  await browser.until(() => location.hash.includes("from="));
  await browser.open(await browser.run(() => location.href));
  await browser.see("ALTER TABLE orders", "td a");
  assert.equal(await browser.count(".notice.critical"), 0);
  if (process.env.SCREENSHOTS) await screenshots();
}

async function periods() {
  await browser.open(`http://${nodes[0].http}/#/history?period=hour&events=schema&search=coupons`);
  await browser.see("The table was dropped. public.coupons", "td");
  await browser.run(() => {
    for (const [i, input] of document.querySelectorAll("[type=datetime-local]").entries())
      input.value = `2020-01-0${i + 1}T03:00`;
  });
  await browser.click("Show", ".period button");
  await browser.see("No sample found a blocked statement.");
}

await runSteps(browser ? { views, page, periods } : { pileUp, deadlock, metrics }, browser);
