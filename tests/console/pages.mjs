// Tests the login, every page and the editor on one secure node.
// Usage: node pages.mjs SCRATCH_DIR CONSOLE_URL SQL_URL
import assert from "node:assert/strict";
import { Browser, CONTROL } from "./browser.mjs";
import { editorSteps } from "./editor.mjs";
import { roleSteps } from "./roles.mjs";
import { eventually, openSession, runSteps, sql } from "./support.mjs";

const [directory, site, database] = process.argv.slice(2);
const MARKUP = "<u id=x>&amp;'#?%</u><img src=x>";
const NAME = `"${MARKUP}"`;
const PAGES = {
  overview: "The node is up and serves all data.",
  nodes: "Replicated",
  "node?id=1": "RPC address",
  "node?id=1&part=storage": "Compaction debt",
  "node?id=1&part=memory": "Memory accounts",
  tables: MARKUP,
  statements: MARKUP,
  sessions: MARKUP,
  jobs: "No replica is moving",
  insights: "What Cairn has noticed",
  history: "Active sessions",
  sql: "Results appear here",
  constructor: "There is no such page",
};

sql(
  database,
  `
  CREATE ROLE ${NAME} LOGIN SUPERUSER PASSWORD 'secret';
  CREATE ROLE plain LOGIN PASSWORD 'secret';
  CREATE DATABASE ${NAME};
  CREATE TABLE ${NAME} (id int PRIMARY KEY, ${NAME} text);
  INSERT INTO ${NAME} VALUES (1, $$${MARKUP}$$), (2, NULL);
  SELECT id AS probe FROM ${NAME} WHERE ${NAME} <> '';
  CREATE TABLE mountains (id int PRIMARY KEY, height_m int);
  INSERT INTO mountains SELECT g, g * 10 FROM generate_series(1, 120) g;
  DO $$ BEGIN FOR i IN 10..64 LOOP EXECUTE 'CREATE TABLE t' || i || ' (a int)'; END LOOP; END $$;`,
);
await openSession(database, `SET application_name = $$${MARKUP}$$;`);

const browser = await new Browser().start(`${directory}/profile`);
const open = (page) => browser.open(`${site}/#/${page}`);

/** Checks that the text appears, that no markup took effect, and that nothing is too wide. */
async function shows(text, selector = "main") {
  await browser.see(text, selector);
  assert.equal(await browser.count("u, #x, img[src=x]"), 0);
  await browser.until(() => document.documentElement.scrollWidth <= innerWidth);
}

await runSteps(
  {
    async "a wrong password is refused"() {
      await open("nodes");
      await browser.logIn(MARKUP, "wrong");
      await shows("password", "[role=alert]");
      assert.equal(await browser.count("nav"), 0);
    },

    async "the login leads to the requested page"() {
      await browser.logIn(MARKUP, "secret");
      await shows("Nodes", "h1");
      await shows(MARKUP, ".top");
    },

    async "every page shows its data on wide and narrow screens"() {
      for (const width of [390, 1400]) {
        await browser.resize(width);
        for (const [page, text] of Object.entries(PAGES)) {
          await open(page);
          await shows(text);
          await browser.until(() => !document.querySelector("[role=alert]"));
        }
      }
    },

    async "the history has six charts in each period"() {
      await open("overview");
      await browser.until(() => document.querySelectorAll(".legend b").length === 6);
      for (const period of ["hour", "day", "week"]) {
        await open(`overview?period=${period}`);
        await browser.until(() => !document.querySelector("[role=alert]"));
        assert.equal(await browser.count("canvas"), 6);
      }
    },

    async "tables are sorted, paged and searched"() {
      await open("tables?sort=1;SELECT");
      await shows("mountains", "tbody tr:first-child");
      await browser.click("Table", "th button");
      await shows("Table", "[aria-sort=ascending]");
      await browser.click("Next");
      await shows("51–57 of 57");
      await shows("t64", "tbody tr:last-child");
      await browser.press("/");
      await browser.type("'#?%");
      await browser.until(() => document.querySelectorAll("tbody tr").length === 1);
    },

    async "a table's page leads to its rows, but a link runs nothing"() {
      await browser.click(MARKUP, "td a");
      await shows("CREATE UNIQUE INDEX");
      await shows("n1", "td .leader");
      await browser.click("Query this table");
      await shows("Results appear here");
      await browser.press("Enter", CONTROL);
      await shows(MARKUP, ".result th");
      await shows(MARKUP, ".result td");
      await shows("NULL", ".result td i");
      await shows(MARKUP, "option");
    },

    async "the editor keeps large integers, and says when it omits rows"() {
      await browser.execute("SELECT 9007199254740993; SELECT generate_series(1, 10001)");
      await shows("9007199254740993", "td");
      await shows("The first 10,000 of 10,001 rows");
    },

    async "the editor shows notices and errors, and marks the position"() {
      await browser.execute(`DO $do$ BEGIN RAISE NOTICE '%', $$${MARKUP}$$; END $do$`);
      await shows(MARKUP, ".notice.info");
      await browser.execute(`SELECT ${NAME}`);
      await shows(MARKUP, "[role=alert]");
      await browser.execute("SELECT '😀😀😀', absent");
      await shows("absent", ".sql-error");
    },

    async "a result becomes a chart"() {
      await browser.execute(`SELECT id, height_m AS ${NAME} FROM mountains`);
      await browser.click("Bars");
      await shows(MARKUP, ".legend");
      await browser.until(() => {
        const canvas = document.querySelector("canvas");
        return canvas
          .getContext("2d")
          .getImageData(0, 0, canvas.width, canvas.height)
          .data.some(Boolean);
      });
    },

    async "explaining changes no data"() {
      await browser.execute("DELETE FROM mountains", "Explain analyze");
      await shows("120", ".plan td:nth-child(3)");
      await browser.execute("SELECT 1; DELETE FROM mountains; COMMIT", "Explain");
      await shows("multiple commands", "[role=alert]");
      assert.equal(sql(database, "SELECT count(*) FROM mountains"), "120");
    },

    async "tables and columns are completed"() {
      for (const [text, name] of [
        ["SELECT * FROM moun|", "mountains"],
        ["SELECT m.he| FROM mountains AS m", "height_m"],
      ]) {
        await browser.write(text);
        await browser.press(" ", CONTROL);
        await shows(name, ".CodeMirror-hint-active");
        await browser.press("Enter");
        await shows(name, ".CodeMirror-code");
      }
      await browser.write("TABLE public.|");
      await browser.press(" ", CONTROL);
      await shows(MARKUP, ".CodeMirror-hint");
      await browser.press("Escape");
    },

    async "Stop cancels the statement"() {
      const sleepers = () =>
        sql(database, "SELECT count(*) FROM pg_stat_activity WHERE query = 'SELECT pg_sleep(600)'");
      await browser.write("SELECT pg_sleep(600)");
      await browser.click("Run");
      await eventually("the statement runs", () => sleepers() === "1");
      await browser.click("Stop");
      await shows("You stopped the request.");
      await eventually("the statement ends", () => sleepers() === "0");
    },

    async "a statement's page has its plan"() {
      await open("statements?search=probe");
      await browser.click("probe", "td a");
      await shows(MARKUP, ".plan");
      await shows("1", ".plan td:nth-child(3)");
    },

    async "a pinned plan is listed among the plan changes"() {
      sql(database, `EXPLAIN (PIN) SELECT id AS probe FROM ${NAME} WHERE ${NAME} <> '';`);
      await open("statements?search=nothing_matches");
      await shows("Time saved in total");
      await shows("Pinned");
      await browser.click("probe", "td a");
      await shows(MARKUP, ".plan");
    },

    async "a job is listed and can be canceled"() {
      const job = await openSession(
        database,
        `COPY (SELECT pg_sleep(600) FROM ${NAME}) TO STDOUT;`,
      );
      await open("jobs");
      await browser.click(`Cancel ${job.pid}`);
      await browser.click("Cancel the statement");
      await eventually("the job fails", () => job.output.includes("canceling statement"));
      await browser.until(() => !document.querySelector("dialog"));
    },

    async "the keyboard reaches the pages, the help and the theme"() {
      await browser.press("2");
      await shows("Nodes", "h1");
      await browser.press("?");
      await shows("Keyboard shortcuts", "dialog");
      await browser.press("Escape");
      await browser.until(() => !document.querySelector("dialog"));
      await browser.press("t");
      await open("nodes");
      assert.equal(await browser.count("html[data-theme=dark]"), 1);
    },

    async "a statement that only times out is listed with its time"() {
      for (let call = 0; call < 3; call++)
        assert.throws(
          () => sql(database, "SET statement_timeout = 400; SELECT pg_sleep(600) AS too_slow"),
          /statement timeout/,
        );
      await browser.visit("statements?search=too_slow");
      await shows("3", "tbody td:last-child");
      // The three calls have taken at least 1.2 seconds.
      assert.match(await browser.text("tbody .meter"), /^[\d.]+ s$|min/);
      await browser.click("too_slow", "td a");
      await shows("in failed calls");
    },

    async "History explains a statement whose text was reset"() {
      await browser.visit("statements");
      await browser.click("Reset…");
      await browser.click("Reset", "dialog button");
      await browser.until(() => !document.querySelector("dialog"));
      await browser.visit("history");
      await shows("whose text was removed");
      assert.doesNotMatch(await browser.text(), /Query -?\d/);
    },

    async "Cancel spares a statement that began after the question"() {
      const session = await openSession(database, "SELECT pg_sleep(600) AS first;");
      const isRunning = (name) =>
        sql(database, `SELECT state, query FROM pg_stat_activity WHERE pid = ${session.pid}`) ===
        `active|SELECT pg_sleep(600) AS ${name};`;
      await eventually("the first statement runs", () => isRunning("first"));
      await browser.visit("sessions");
      await browser.click(`Cancel ${session.pid}`);
      session.send("SELECT pg_sleep(600) AS second;");
      sql(database, `SELECT pg_cancel_backend(${session.pid})`);
      await eventually("the second statement runs", () => isRunning("second"));
      await browser.click("Cancel the statement");
      await shows("Nothing was canceled", "dialog");
      assert.ok(isRunning("second"));
      await browser.press("Escape");
      sql(database, `SELECT pg_terminate_backend(${session.pid})`);
    },

    ...editorSteps(browser, database),

    async "a role without pg_monitor gets an explanation, and can use the editor"() {
      await browser.click("Log out");
      await browser.logIn("plain", "secret");
      await browser.click("Nodes", "nav a");
      await shows("GRANT pg_monitor");
      await open("statements");
      assert.equal(await browser.run(() => document.body.textContent.includes("mountains")), false);
      await open("sql");
      assert.equal(await browser.count(".CodeMirror-empty"), 1);
      await browser.execute("TABLE mountains");
      await shows("permission denied", "[role=alert]");
    },

    ...roleSteps(browser, database),

    async "a login that the node has forgotten leads back to the form"() {
      await browser.run(() => {
        sessionStorage.setItem("token", "0");
        location.hash = "#/tables";
      });
      await shows("Your login has expired");
    },
  },
  browser,
);
