// Tests the sign-in through OpenID Connect against the provider of tests/cluster/support/oidc.sh.
// Usage: node sign_in.mjs SCRATCH_DIR SITE_URL ISSUER SQL_URL HTTP_ADDRESS HTTP_ADDRESS CAIRNCTL
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import http from "node:http";
import { gunzipSync } from "node:zlib";
import { Browser } from "./browser.mjs";
import { eventually, runSteps, sql } from "./support.mjs";

const [directory, site, issuer, database, first, second, cairnctl] = process.argv.slice(2);
const SECRET = "s3cret +:%/&";
const ODD_ROLE = "<u>a&b</u>";
const PROVIDER = `issuer=${issuer} audience=cairn ca_file=${directory}/oidc.crt map=people`;
const MAPS = `people group:admins admin
people group:analysts analyst
people group:admins "${ODD_ROLE}"
people group:admins by_password
people group:admins no_login
people erin all
people /^(dave)$ \\1`;

// The load balancer sends the requests of one sign-in to different nodes.
let pathForFirst = "/api/v1/oidc/start";
const lastBodies = {};
const balancer = http.createServer((request, response) => {
  const { url, method, headers } = request;
  const target = `http://${url === pathForFirst ? first : second}${url}`;
  lastBodies[url] = "";
  request.on("data", (data) => (lastBodies[url] += data));
  const forwarded = http.request(target, { method, headers, agent: false }, (answer) =>
    answer.pipe(response.writeHead(answer.statusCode, answer.headers)),
  );
  request.pipe(forwarded.on("error", () => response.destroy()));
});
await once(balancer.listen(new URL(site).port, "127.0.0.1"), "listening");

async function post(path, body, token) {
  const headers = { "Content-Type": "application/json" };
  if (token) headers.Authorization = `Bearer ${token}`;
  const response = await fetch(`http://${second}/api/v1/${path}`, {
    method: "POST",
    headers: { ...headers, Connection: "close" },
    body: JSON.stringify(body),
  });
  return { status: response.status, ...(await response.json()) };
}

async function isRefused(status, pattern, path, body) {
  const answer = await post(path, body);
  assert.match(JSON.stringify(answer.error ?? answer), pattern);
  assert.equal(answer.status, status);
}

const rulesWith = (options, method = "oauth scope=sql") => `host all cairn samehost trust
host all by_password samehost scram-sha-256
host all all samehost ${method} ${PROVIDER} ${options}`;
const setRules = (text) => sql(database, `ALTER SYSTEM SET login_rules = $$${text}$$`);

let rulesCount = 0;

/** Sets the rules, and waits until both nodes know a role that was created after them. */
async function useRules(...parts) {
  const mark = `${++rulesCount}_rules`;
  setRules(rulesWith(...parts));
  sql(database, `CREATE ROLE "${mark}" LOGIN`);
  for (const node of [first, second]) {
    await eventually("the node has the rules", async () => {
      const response = await fetch(`http://${node}/api/v1/sql`, {
        method: "POST",
        headers: { "Content-Type": "application/json", Authorization: `Basic ${btoa("cairn:")}` },
        body: JSON.stringify({ sql: `SET ROLE "${mark}"` }),
      });
      return response.ok;
    });
  }
}

async function configure(options) {
  const body = new URLSearchParams({ options: JSON.stringify(options) });
  assert.ok((await fetch(`${issuer}/test/configure`, { method: "POST", body })).ok);
}

sql(
  database,
  `
  CREATE ROLE admin LOGIN SUPERUSER;
  CREATE ROLE analyst LOGIN IN ROLE pg_monitor;
  CREATE ROLE "${ODD_ROLE}" LOGIN;
  CREATE ROLE dave LOGIN;
  CREATE ROLE by_password LOGIN PASSWORD 'secret';
  CREATE ROLE no_login;
  ALTER SYSTEM SET login_maps = $$${MAPS}$$;`,
);

const browser = await new Browser().start(`${directory}/profile`);
const token = () => browser.run(() => sessionStorage.getItem("token"));
const whoIs = async (bearer) => post("sql", { sql: "SELECT current_user, system_user" }, bearer);

async function capture(name) {
  if (process.env.SCREENSHOTS) await browser.screenshot(`${process.env.SCREENSHOTS}/${name}.png`);
}

async function goToProvider() {
  await browser.send("Network.clearBrowserCookies");
  await browser.click("Sign in with 127.0.0.1");
  await browser.see("Test provider", "h2");
}

async function signIn(account) {
  await goToProvider();
  await browser.until((name) => (document.querySelector("input").value = name), account);
  await browser.click("Continue");
}

async function logOut() {
  await browser.click("Log out");
  await browser.see("You have logged out of Cairn");
}

async function fails(text) {
  await browser.see(text, "[role=alert]");
  assert.equal(await token(), null);
  assert.equal(await browser.run(() => location.search), "");
}

await runSteps(
  {
    async "without a client_id, there is no sign-in"() {
      await useRules("");
      await browser.open(`${site}/#/nodes`);
      assert.equal(await browser.count("button"), 1);
      await isRefused(409, /client_id/, "oidc/start", { redirect_uri: `${site}/` });
    },

    async "rules with a wrong client are refused"() {
      const other = `\nhost all all all jwt ${PROVIDER} client_id=other`;
      assert.throws(() => setRules(rulesWith("client_secret=x")), /requires.*client_id/);
      assert.throws(() => setRules(rulesWith("client_id=cairn")), /must differ/);
      assert.throws(() => setRules(rulesWith("client_id=public") + other), /same/);
    },

    async "the only role is taken, and the requested page opens"() {
      await useRules("client_id=public");
      await browser.open(`${site}/#/nodes`);
      await capture("sign_in");
      await signIn("bob");
      await browser.see("analyst", ".top");
      assert.equal(await browser.run(() => location.href), `${site}/#/nodes`);
      assert.deepEqual((await whoIs(await token())).results[0].rows, [["analyst", "oauth:bob"]]);
    },

    async "a code works once, and an ID token only with its verifier and for its roles"() {
      const login = JSON.parse(lastBodies["/api/v1/oidc/login"]);
      const { verifier } = await post("oidc/start", { redirect_uri: `${site}/` });
      await isRefused(401, /another sign-in/, "oidc/login", { ...login, verifier });
      for (const user of ["admin", "cairn", "by_password", "absent"])
        await isRefused(401, /28000/, "oidc/login", { ...login, user });
      const [header, claims] = login.id_token.split(".");
      const id_token = `${header}.${claims}.AAAA`;
      await isRefused(401, /ID token/, "oidc/login", { ...login, id_token });
      assert.equal((await whoIs(login.id_token)).status, 401);
      const redemption = JSON.parse(lastBodies["/api/v1/oidc/redeem"]);
      await isRefused(401, /invalid_grant/, "oidc/redeem", redemption);
    },

    async "malformed requests are refused"() {
      await isRefused(400, /redirect_uri/, "oidc/start", {});
      await isRefused(400, /redirect_uri/, "oidc/start", { redirect_uri: "javascript:x" });
      await isRefused(400, /verifier/, "oidc/login", { id_token: "", user: "a", verifier: "" });
      const { url } = await post("oidc/start", { redirect_uri: `${site}/&client_id=x` });
      assert.deepEqual(new URL(url).searchParams.getAll("client_id"), ["public"]);
    },

    async "logging out revokes the token, and offers the provider's sign-out"() {
      const old = await token();
      await logOut();
      assert.equal((await whoIs(old)).status, 401);
      await browser.click("Sign out there too");
      await browser.click("Continue");
      await browser.see("Signed out of the provider");
    },

    async "an answer that this tab has not asked for is not used"() {
      await browser.open(`${site}/`);
      await goToProvider();
      await browser.open(`${site}/?state=other&error=x&error_description=Call+this+number`);
      await fails("not started in this tab");
      assert.doesNotMatch(await browser.run(() => document.body.innerText), /Call this/);
    },

    async "the provider's error is shown as text"() {
      await goToProvider();
      await browser.click("Deny");
      await fails("<b>The user</b> said no");
      await capture("sign_in_denied");
    },

    async "a person without a role is told what to ask for"() {
      await signIn("carol");
      await fails("login_maps");
      await browser.see("Sign out to use another account", "a");
      await browser.resize(390);
      await capture("sign_in_no_role");
      await browser.until(() => document.documentElement.scrollWidth <= innerWidth);
      await browser.resize(1400);
    },

    async "an ID token for another sign-in or another client is refused"() {
      await configure({ id_token_claims: { nonce: "other" } });
      await signIn("bob");
      await fails("another sign-in");
      await configure({ id_token_claims: { azp: "other" } });
      await signIn("bob");
      await fails("another client");
      await configure({ id_token_claims: {} });
    },

    async "a provider that fails or hangs leads back to the form"() {
      for (const outage of ["error", "hang"]) {
        await configure({ outage });
        await signIn("bob");
        await fails("issuer_unavailable");
      }
      await configure({ outage: null });
    },

    async "only the log says why the node cannot use the provider"() {
      await useRules(`client_id=public ca_file=${directory}/absent.crt`);
      await browser.click("Sign in with");
      await fails("issuer_unavailable");
      assert.doesNotMatch(await browser.run(() => document.body.innerText), /absent/);
    },

    async "a wrong client secret is reported"() {
      await useRules("client_id=confidential client_secret=wrong");
      await signIn("bob");
      await fails("invalid_client");
    },

    async "a confidential client offers the roles that the rules and the map allow"() {
      await useRules(`client_id=confidential client_secret="${SECRET}"`);
      pathForFirst = "/api/v1/oidc/redeem";
      await signIn("alice");
      await browser.see("Choose a role");
      await capture("sign_in_roles");
      assert.deepEqual(
        await browser.run(() => [...document.querySelectorAll("button")].map((b) => b.textContent)),
        [ODD_ROLE, "admin", "analyst", "Cancel"],
      );
      await browser.click("analyst");
      await browser.see("analyst", ".top");
    },

    async "a role that is no superuser cannot read the secret, and no log or bundle has it"() {
      const run = async (query) => post("sql", { sql: query }, await token());
      for (const query of ["TABLE pg_settings", "SHOW login_rules", "TABLE pg_hba_file_rules"])
        assert.doesNotMatch(JSON.stringify(await run(query)), /s3cret/);
      for (const node of [1, 2])
        assert.doesNotMatch(readFileSync(`${directory}/nodes/n${node}.log`, "latin1"), /s3cret/);
      const bundle = `${directory}/bundle.tgz`;
      execFileSync(cairnctl, ["debug", "bundle", bundle, "--url", first], { stdio: "pipe" });
      const content = gunzipSync(readFileSync(bundle)).toString("latin1");
      assert.ok(content.includes("http_allowed_hosts") && !content.includes("s3cret"));
    },

    async "a change of the rule ends the login"() {
      await useRules("client_id=public", "jwt");
      await browser.run(() => (location.hash = "#/tables"));
      await browser.see("Your login has expired");
    },

    async "client_scope decides which claims the provider sends"() {
      await useRules("client_id=public client_scope=email user_claim=preferred_username");
      await signIn("bob");
      await fails("preferred_username");
    },

    async "a map that allows all roles offers those whose rule has the client"() {
      await useRules("client_id=public", "jwt");
      await signIn("erin");
      await browser.see("Choose a role");
      const roles = await browser.run(() => document.querySelector("form").innerText);
      assert.match(roles, /admin\s+analyst\s+dave/);
      assert.doesNotMatch(roles, /cairn|by_password|no_login/);
      await browser.click("Cancel");
    },

    async "the login ends when the ID token expires"() {
      await configure({ id_token_ttl: 600 });
      await signIn("dave");
      await browser.see("dave", ".top");
      const grant = await post("oidc/login", JSON.parse(lastBodies["/api/v1/oidc/login"]));
      assert.ok(grant.expires_in <= 600, JSON.stringify(grant));
      await logOut();

      // On a very slow machine, the token is refused as expired before the login begins.
      await configure({ id_token_ttl: 1 });
      await signIn("dave");
      await browser.until(() => {
        if (document.querySelector("nav")) location.hash = "#/sessions"; // It refreshes often.
        return document.querySelector(".login .notice")?.textContent.includes("expired");
      });
      assert.equal(await token(), null);
    },
  },
  browser,
);
