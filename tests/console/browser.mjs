// Drives one tab of a headless Chromium over the DevTools protocol.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { eventually } from "./support.mjs";

const FLAGS = [
  "--headless",
  "--disable-gpu",
  "--disable-quic",
  "--disable-dev-shm-usage",
  "--no-first-run",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
  "--no-proxy-server",
  "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
  "--hide-scrollbars",
  "--log-level=3",
  "--password-store=basic",
  "--remote-debugging-pipe",
  // Chromium's sandbox does not start as root.
  ...(process.getuid() === 0 ? ["--no-sandbox"] : []),
];
const KEY_CODES = { Tab: 9, Enter: 13, Escape: 27, " ": 32, ArrowDown: 40 };
export const CONTROL = 2;

export class Browser {
  /** Uncaught exceptions, and violations of the content security policy. */
  faults = [];
  #process;
  #exit;
  #session;
  #lastId = 0;
  #pending = new Map();

  async start(profile) {
    this.#process = spawn(
      process.env.CHROMIUM ?? "chromium",
      [...FLAGS, `--user-data-dir=${profile}`, "about:blank"],
      { stdio: ["ignore", "ignore", "inherit", "pipe", "pipe"] },
    );
    this.#exit = once(this.#process, "exit").then(() => ({
      error: { message: "Chromium has exited" },
    }));
    let rest = "";
    this.#process.stdio[4].setEncoding("utf8").on("data", (data) => {
      const messages = (rest + data).split("\0");
      rest = messages.pop();
      for (const message of messages) this.#receive(JSON.parse(message));
    });
    const { targetId } = await this.send("Target.createTarget", { url: "about:blank" });
    this.#session = (
      await this.send("Target.attachToTarget", { targetId, flatten: true })
    ).sessionId;
    await this.send("Runtime.enable");
    await this.send("Log.enable");
    await this.send("Emulation.setFocusEmulationEnabled", { enabled: true });
    // The certificate of a test node comes from the node's own CA.
    await this.send("Security.setIgnoreCertificateErrors", { ignore: true });
    await this.resize(1400);
    await this.preferTheme("light");
    return this;
  }

  async stop() {
    this.#process.stdio[3].end();
    await this.#exit;
  }

  #receive(message) {
    const { id, method, params } = message;
    this.#pending.get(id)?.(message);
    this.#pending.delete(id);
    if (method === "Runtime.exceptionThrown")
      this.faults.push(params.exceptionDetails.exception?.description);
    if (method === "Log.entryAdded" && /Content Security Policy/.test(params.entry.text))
      this.faults.push(params.entry.text);
  }

  async send(method, params = {}) {
    const id = ++this.#lastId;
    const answer = new Promise((resolve) => this.#pending.set(id, resolve));
    this.#process.stdio[3].write(
      `${JSON.stringify({ id, method, params, sessionId: this.#session })}\0`,
    );
    const { result, error } = await Promise.race([answer, this.#exit]);
    if (error) throw new Error(`${method}: ${error.message}`);
    return result;
  }

  /** Runs a function in the page. Its arguments and its result must be JSON. */
  async run(action, ...args) {
    const { result, exceptionDetails } = await this.send("Runtime.evaluate", {
      expression: `(${action})(...${JSON.stringify(args)})`,
      awaitPromise: true,
      returnByValue: true,
    });
    if (exceptionDetails) throw new Error(exceptionDetails.exception.description);
    return result.value;
  }

  /** Opens an address, and waits until the new page has its data. */
  async open(url) {
    const isOpen = await this.run((href) => {
      document.querySelector("h1")?.remove();
      return location.href === href;
    }, url);
    await (isOpen ? this.send("Page.reload") : this.send("Page.navigate", { url }));
    await this.#waitForData();
  }

  #waitForData() {
    return this.until(
      () => document.querySelector("h1") && !document.querySelector("[aria-busy=true]"),
    );
  }

  until(condition, ...args) {
    return eventually(`${condition} with ${JSON.stringify(args)}`, () =>
      this.run(condition, ...args),
    );
  }

  /** Waits for an element that contains the text. */
  see(text, selector = "body") {
    return this.until(
      (wanted, among) =>
        [...document.querySelectorAll(among)].some((e) => e.textContent.includes(wanted)),
      text,
      selector,
    );
  }

  text(selector = "main") {
    return this.run((one) => document.querySelector(one).textContent, selector);
  }

  /** Goes to another page of the console without loading the console again. */
  async visit(page) {
    await this.run((hash) => {
      document.querySelector("h1").remove();
      location.hash = hash;
    }, `#/${page}`);
    await this.#waitForData();
  }

  count(selector) {
    return this.run((among) => document.querySelectorAll(among).length, selector);
  }

  /** Finds and clicks in one step, because a refresh could move the element in between. */
  click(text, selector = "a, button") {
    return this.until(
      (wanted, among) => {
        const element = [...document.querySelectorAll(among)].find(
          (e) => (e.ariaLabel ?? e.textContent).includes(wanted) && e.offsetWidth && !e.disabled,
        );
        element?.focus();
        element?.click();
        return Boolean(element);
      },
      text,
      selector,
    );
  }

  choose(value, selector = "select") {
    return this.until(
      (wanted, one) => {
        const select = document.querySelector(one);
        if (![...select.options].some((option) => option.value === wanted)) return false;
        select.value = wanted;
        return select.dispatchEvent(new Event("change"));
      },
      value,
      selector,
    );
  }

  async logIn(user, password) {
    await this.see("Log in to Cairn");
    await this.run(() => document.querySelector("input").select());
    await this.type(user);
    await this.press("Tab");
    await this.type(password);
    await this.press("Enter");
  }

  /** Replaces the editor's text. A "|" in its first line is the place of the cursor. */
  write(text) {
    return this.run((value) => {
      const editor = document.querySelector(".CodeMirror").CodeMirror;
      editor.setValue(value.replace("|", ""));
      editor.setCursor(0, value.indexOf("|"));
      editor.focus();
    }, text);
  }

  async execute(text, button = "Run") {
    await this.write(text);
    await this.click(button, ".toolbar button");
    await this.see("Took", ".toolbar");
  }

  type(text) {
    return this.send("Input.insertText", { text });
  }

  async press(key, modifiers = 0) {
    const event = {
      key,
      modifiers,
      windowsVirtualKeyCode: KEY_CODES[key] ?? key.toUpperCase().charCodeAt(0),
    };
    await this.send("Input.dispatchKeyEvent", {
      ...event,
      type: "keyDown",
      text: key === "Enter" && !modifiers ? "\r" : undefined,
    });
    await this.send("Input.dispatchKeyEvent", { ...event, type: "keyUp" });
  }

  resize(width, height = 900) {
    return this.send("Emulation.setDeviceMetricsOverride", {
      width,
      height,
      deviceScaleFactor: 1,
      mobile: false,
    });
  }

  preferTheme(value) {
    return this.send("Emulation.setEmulatedMedia", {
      features: [{ name: "prefers-color-scheme", value }],
    });
  }

  async screenshot(file) {
    await this.run(async () => {
      for (let frame = 0; frame < 3; frame++) await new Promise(requestAnimationFrame);
    });
    writeFileSync(file, (await this.send("Page.captureScreenshot")).data, "base64");
  }
}
