// The steps of pages.mjs that check what the role "plain" sees and is offered.
import assert from "node:assert/strict";
import { eventually, openSession, sql } from "./support.mjs";

export function roleSteps(browser, cairn) {
  const connect = (role, database, text) =>
    openSession(`${cairn.replace(/cairn$/, database)}?user=${role}&password=secret`, text);
  const countWaits = () => sql(cairn, "SELECT count(*) FROM cairn_lock_waits");
  const stopButtons = (pid) => browser.count(`button[aria-label$=" ${pid}"]`);
  let holder;

  return {
    async "a role sees its own sessions and waits, and no others"() {
      sql(cairn, "CREATE ROLE stranger LOGIN; REVOKE CONNECT ON DATABASE shop FROM PUBLIC");
      sql(cairn, "GRANT CONNECT ON DATABASE shop TO stranger");
      const lock = "SELECT pg_advisory_lock(1), 'held';";
      holder = await connect("stranger", "shop", lock);
      const blocker = await connect("stranger", "cairn", lock);
      for (const { pid } of [holder, blocker])
        await eventually(`${pid} has its lock`, () =>
          sql(cairn, `SELECT 1 FROM pg_locks WHERE pid = ${pid} AND locktype = 'advisory'`),
        );
      await connect("stranger", "shop", lock);
      const own = await connect("plain", "cairn", lock);
      await eventually("both sessions wait", () => countWaits() === "2");

      await browser.visit("sessions");
      await browser.see(`Session ${blocker.pid} blocks 1 session`);
      assert.doesNotMatch(await browser.text(), new RegExp(`stranger|Session ${holder.pid} `));
      assert.equal(await stopButtons(blocker.pid), 0);
      assert.equal(await stopButtons(own.pid), 4);
    },

    async "GRANT pg_monitor takes effect without a reload"() {
      await browser.visit("nodes");
      await browser.see("GRANT pg_monitor");
      sql(cairn, "GRANT pg_monitor TO plain");
      await browser.see("Replicated");
    },

    async "pg_monitor is offered nothing that would be refused"() {
      await browser.visit("sessions");
      await browser.see(`Session ${holder.pid} blocks 1 session`);
      assert.equal(await stopButtons(holder.pid), 0);
      await browser.visit("statements");
      assert.doesNotMatch(await browser.text(), /Reset…/);

      const id = sql(cairn, "SELECT cairn_job_begin('backup', 'nightly backup', '')");
      await browser.visit("jobs");
      await browser.see("nightly backup");
      assert.equal(await browser.count("main button"), 0);
      sql(cairn, `SELECT cairn_job_cancel(${id})`);
      await browser.see("Cancel", "main .badge");
      await browser.see("It failed with SQLSTATE 23505");
      assert.doesNotMatch(await browser.text(), /insufficient privilege/);
    },

    async "REVOKE pg_monitor removes what the role may no longer see"() {
      await browser.visit("nodes");
      await browser.see("Replicated");
      sql(cairn, "REVOKE pg_monitor FROM plain");
      await browser.see("GRANT pg_monitor");
      assert.equal(await browser.count("table"), 0);
    },
  };
}
