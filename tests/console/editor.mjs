// The steps of pages.mjs that check that the editor runs what the user wrote, where the user chose.
import assert from "node:assert/strict";
import { eventually, openSession, sql } from "./support.mjs";

export function editorSteps(browser, cairn) {
  const shop = cairn.replace(/cairn$/, "shop");
  const shown = () =>
    browser.run(() => [
      document.querySelector("select").value,
      document.querySelector(".CodeMirror").CodeMirror.getValue(),
    ]);

  async function queryTableOfShop() {
    await browser.visit("table?database=shop&schema=public&name=twin");
    await browser.click("Query this table");
    await browser.see("LIMIT", ".CodeMirror-code");
  }

  /** Returns the content of the file that a button offers. */
  async function download(button) {
    await browser.run(() => {
      URL.createObjectURL = (blob) => ((globalThis.offered = blob), "about:blank");
      HTMLAnchorElement.prototype.click = () => delete HTMLAnchorElement.prototype.click;
    });
    await browser.click(button);
    return browser.run(() => globalThis.offered.text());
  }

  return {
    async "the editor lists a database that it has just created"() {
      await browser.visit("sql");
      await browser.execute("CREATE DATABASE shop");
      await browser.see("shop", "option");
      for (const url of [cairn, shop])
        sql(url, "CREATE TABLE twin (id int); INSERT INTO twin VALUES (1), (2)");
    },

    async "a link leaves the script in its own tab"() {
      await browser.write("SELECT 'my script'");
      await queryTableOfShop();
      assert.deepEqual(await shown(), ["shop", 'SELECT * FROM "public"."twin" LIMIT 100']);
      await browser.click("2 · cairn");
      assert.deepEqual(await shown(), ["cairn", "SELECT 'my script'"]);
    },

    async "a text keeps its database across other pages and a reload"() {
      await queryTableOfShop();
      await browser.write("DELETE FROM twin");
      await browser.visit("sessions");
      await browser.visit("tables");
      await browser.choose("shop");
      await browser.choose("cairn");
      await browser.visit("sql");
      assert.deepEqual(await shown(), ["shop", "DELETE FROM twin"]);
      await browser.open(await browser.run(() => location.href));
      await browser.click("Run", ".toolbar button");
      await browser.see("DELETE 2");
      assert.deepEqual([cairn, shop].map((url) => sql(url, "TABLE twin")), ["1\n2", ""]);
    },

    async "Enter and Tab keep the typed word, and the down arrow enters the list"() {
      for (const [start, typed, key, result] of [
        ["create table u (id ", "int", "Enter", "create table u (id int\n"],
        ["from twin as ", "ta", "Enter", "from twin as ta\n"],
        ["from twin as ", "ta", "Tab", "from twin as ta"],
        ["from ", "twi", "ArrowDown", "from twin"],
      ]) {
        await browser.write(`${start}|`);
        for (const letter of typed) await browser.type(letter);
        await browser.until(() => document.querySelector(".CodeMirror-hint.offered"));
        await browser.press(key);
        if (key === "ArrowDown") {
          await browser.see("twin", ".CodeMirror-hint-active:not(.offered)");
          await browser.press("Enter");
        }
        assert.equal((await shown())[1].replace(/ +$/, ""), result);
      }
    },

    async "a download guards only text, and COPY reads the exact one back"() {
      sql(
        shop,
        `CREATE TABLE odd (m money, i interval, f float8, t text);
         INSERT INTO odd VALUES (-5.25, '-1 day', '-Infinity', '=1+1'), (NULL, NULL, NULL, $$'=1+1$$);
         CREATE TABLE again (LIKE odd);`,
      );
      await browser.execute("TABLE odd");
      assert.equal(
        await download("Download CSV"),
        `"m","i","f","t"\r\n"-$5.25","-1 days","-Infinity","'=1+1"\r\n,,,"''=1+1"\r\n`,
      );
      const exact = await download("Download exact CSV");
      sql(shop, `COPY again FROM STDIN (FORMAT csv, HEADER);\n${exact}`);
      assert.equal(sql(shop, "TABLE again"), sql(shop, "TABLE odd"));
      await browser.execute("SELECT NULL::int AS n");
      assert.equal(await download("Download CSV"), '"n"\r\n""\r\n');
    },

    async "an error has its context, also after many rows"() {
      await browser.execute("DO $$ BEGIN PERFORM 1 / 0; END $$");
      await browser.see("inline_code_block line 1", "[role=alert]");
      await browser.execute("SELECT n, md5(n::text), 1 / (9000 - n) FROM generate_series(1, 9999) n");
      await browser.see("division by zero", "[role=alert]");
      assert.equal(await browser.count(".result"), 0);
    },

    async "a statement with parameters is explained by its generic plan"() {
      sql(shop, "SELECT id AS generic FROM twin WHERE id = 7");
      await browser.visit("statements?search=generic");
      await browser.click("generic", "td a");
      await browser.click("Open in the editor");
      await browser.click("Explain", ".toolbar button");
      await browser.see("twin", ".plan");
      await browser.see("generic plan");
      for (const button of ["Explain analyze", "Run"]) {
        await browser.click(button, ".toolbar button");
        await browser.see("Replace $1", "[role=alert]");
      }
    },

    async "a statement survives a visit to another page, and a logout asks first"() {
      const writer = await openSession(shop, "BEGIN; INSERT INTO twin VALUES (3) RETURNING 'held';");
      await eventually("the writer holds its lock", () => writer.output.includes("held"));
      await browser.write("CREATE INDEX CONCURRENTLY survivor ON twin (id)");
      await browser.click("Run", ".toolbar button");
      await browser.visit("jobs");
      await browser.see("survivor");
      await browser.click("Log out");
      await browser.see("still running", "dialog");
      await browser.click("Close", "dialog button");
      writer.send("COMMIT;");
      await browser.visit("sql");
      await browser.see("CREATE INDEX", ".notice.neutral");
      assert.equal(sql(shop, "SELECT indisvalid FROM pg_index WHERE indrelid = 'twin'::regclass"), "t");
    },

    async "an invalid index is marked"() {
      assert.throws(
        () => sql(shop, "INSERT INTO twin VALUES (3); CREATE UNIQUE INDEX CONCURRENTLY ON twin (id)"),
        /duplicated/,
      );
      await browser.visit("table?database=shop&schema=public&name=twin");
      await browser.see("Invalid", "td .badge");
      assert.equal(await browser.count("td .badge"), 1);
    },
  };
}
