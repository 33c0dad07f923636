// What the console's tests share: waiting, counting, and SQL sessions.
import { execFileSync, spawn } from "node:child_process";
import { setTimeout as pause } from "node:timers/promises";

const PATIENCE_MS = 90_000;
const PSQL = ["-X", "-q", "-A", "-t", "-w", "-v", "ON_ERROR_STOP=1"];

/** Repeats `attempt` until it returns a true value. */
export async function eventually(what, attempt) {
  let cause;
  for (const end = Date.now() + PATIENCE_MS; Date.now() < end; await pause(40)) {
    try {
      const value = await attempt();
      if (value) return value;
    } catch (error) {
      cause = error;
    }
  }
  throw new Error(`never true: ${what}`, { cause });
}

export function sql(url, input) {
  return execFileSync("psql", [...PSQL, url], { input, encoding: "utf8", stdio: "pipe" }).trim();
}

/** Starts the statements in a session that stays open, and collects its output in `output`. */
export async function openSession(url, statements) {
  const child = spawn("psql", [...PSQL, "-v", "ON_ERROR_STOP=0", url]);
  const send = (text) => child.stdin.write(`${text}\n`);
  const session = { output: "", send, close: () => child.kill() };
  process.on("exit", session.close);
  for (const stream of [child.stdout, child.stderr])
    stream.on("data", (data) => (session.output += data));
  send(`SELECT pg_backend_pid();\n${statements}`);
  session.pid = await eventually("the session starts", () => parseInt(session.output));
  return session;
}

/** Runs the steps in order and exits. They build on each other, so a failure ends the run. */
export async function runSteps(steps, browser) {
  let passed = 0;
  let failed = 0;
  for (const [name, step] of Object.entries(steps)) {
    try {
      await step();
      if (browser?.faults.length) throw new Error(browser.faults.join("\n"));
      console.log(`ok: ${name}`);
      passed++;
    } catch (error) {
      console.log(`FAILED: ${name}`, error);
      if (browser)
        console.log(
          await browser.run(() => `${location}\n${document.body.innerText}`),
          browser.faults,
        );
      failed++;
      break;
    }
  }
  await browser?.stop();
  console.log(`${passed} passed, ${failed} failed`);
  process.exit(failed);
}
