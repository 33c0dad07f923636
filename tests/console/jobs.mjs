// Tests the Jobs page and the overview of a standby. If SCREENSHOTS names a folder, a picture of the page is saved there.
// Usage: node jobs.mjs SCRATCH_DIR CONSOLE_URL SQL_URL CAIRNCTL STANDBY_CONSOLE_URL
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { Browser } from "./browser.mjs";
import { runSteps, sql } from "./support.mjs";

const [directory, site, database, cairnctl, standby] = process.argv.slice(2);
const archive = `${directory}/nightly`;
const command = (url, ...words) => execFileSync(cairnctl, [...words, "--url", new URL(url).host]);
sql(
  database,
  `CREATE ROLE ada LOGIN SUPERUSER PASSWORD 'secret';
   CREATE FUNCTION is_fine() RETURNS bool LANGUAGE sql RETURN true;
   CREATE TABLE "<u>orders" (id int PRIMARY KEY CHECK (id > 1 OR is_fine()));
   INSERT INTO "<u>orders" SELECT generate_series(1, 10000);
   CREATE OR REPLACE FUNCTION is_fine() RETURNS bool LANGUAGE sql RETURN false;
   SET detach_jobs = on;
   SET debug_job_hold_percent = 40;
   SELECT cairn_check('"<u>orders"') FROM generate_series(1, 3);
   SELECT cairn_job_report(id, cairn_job_claim(id), 'reading tables', 3e9::bigint, 4e9::bigint)
   FROM cairn_job_begin('backup', 'backup to /var/backups/cairn', '') id;`,
);
const browser = await new Browser().start(`${directory}/profile`);

async function control(verb, id, state) {
  await browser.click(`${verb} job ${id}`);
  await browser.click(`${verb} the job`);
  await browser.until(() => !document.querySelector("dialog"));
  await browser.see(state, "main .badge");
}

await runSteps(
  {
    async "running jobs show their progress"() {
      await browser.open(`${site}/#/jobs`);
      await browser.logIn("ada", "secret");
      await browser.see('check of table public."<u>orders"');
      await browser.see("75% of", ".meter");
      assert.equal(await browser.count("u"), 0);
    },

    async "a job is paused and resumed, and its findings are counted"() {
      await control("Pause", 1, "Paused");
      await control("Resume", 1, "Findings");
      await browser.see("1 finding. See cairnctl job show 1.");
    },

    async "a job is canceled"() {
      await control("Cancel", 2, "Canceled");
      await browser.see('Job 2 was canceled by role "ada"');
    },

    async "a failed job shows its detail"() {
      sql(
        database,
        `CREATE TABLE pairs AS SELECT 'twice' AS word FROM generate_series(1, 2);
         SET detach_jobs = on;
         CREATE UNIQUE INDEX CONCURRENTLY ON pairs (word);`,
      );
      await browser.see("Key (word)=(twice) is duplicated.");
    },

    async "the overview leads to a failing subscription"() {
      sql(
        database,
        `CREATE SUBSCRIPTION feed CONNECTION '${database}_gone' PUBLICATION p WITH (connect = false);
         ALTER SUBSCRIPTION feed ENABLE;`,
      );
      await browser.run(() => (location.hash = "#/"));
      await browser.see('Subscription "feed" in database "cairn" is failing', ".alert");
      await browser.run(() => document.querySelector('.alert[href="#/jobs"]').click());
      await browser.see("Failing", "main .badge");
      await browser.see("Could not connect to the publisher");
    },

    async "a slot that has no consumer is listed"() {
      sql(database, "SELECT pg_create_logical_replication_slot('audit_feed', 'pgoutput')");
      await browser.see("audit_feedpgoutput in cairnInactive", "tr");
    },

    async "the last backup is shown"() {
      await browser.see("No backup is recorded");
      sql(database, "SELECT cairn_job_cancel(id) FROM cairn_jobs WHERE finished IS NULL");
      command(site, "backup", "schedule", archive, "--continuous", "--with-indexes", "--wait");
      await browser.see("nightly", ".facts");
      await browser.until(() => !document.querySelector(".facts").textContent.includes("backupNone"));
    },

    async "the page fits wide and narrow windows"() {
      for (const width of [1280, 400]) {
        await browser.resize(width);
        await browser.until(() => document.documentElement.scrollWidth <= innerWidth);
        await browser.until(() =>
          [...document.querySelectorAll("main button")].every(
            (button) => button.getBoundingClientRect().right <= innerWidth,
          ),
        );
        if (process.env.SCREENSHOTS)
          await browser.screenshot(`${process.env.SCREENSHOTS}/jobs-${width}.png`);
      }
    },

    async "the overview of a standby has its lag"() {
      command(standby, "standby", "follow", archive, "--wait");
      await browser.open(`${standby}/#/overview`);
      await browser.logIn("ada", "secret");
      await browser.until(() => /Standby lag\d.*behind the primary/.test(document.body.textContent));
    },
  },
  browser,
);
