// The login form, and the choice of a role after a sign-in at the identity provider.
import { ApiError, logIn, loginDatabase } from "../base/api";
import { type Child, h, patch } from "../base/dom";
import { type Proof, startSignIn, takeRole } from "../base/sign_in";
import { Notice, ServerMessage } from "../ui/parts";

export function Expired(): JSX.Element {
  return <Notice tone="info">Your login has expired. Log in again to continue.</Notice>;
}

export function StillSignedIn({ logoutUrl }: { logoutUrl: string }): JSX.Element {
  return (
    <Notice tone="info">
      You have logged out of Cairn, but you may still be signed in at your identity provider.{" "}
      {logoutUrl && <a href={logoutUrl}>Sign out there too.</a>}
    </Notice>
  );
}

/** Disables the button while `action` runs, and shows a failure in `message`. */
async function attempt(button: Element, message: Element, action: () => Promise<void>): Promise<void> {
  button.toggleAttribute("disabled", true);
  try {
    await action();
  } catch (cause) {
    patch(message, <ServerMessage tone="critical" report={ApiError.from(cause).report} />);
  }
  button.toggleAttribute("disabled", false);
}

function providerButton(issuer: string, message: Element, database: HTMLInputElement): Child {
  const onclick = (event: Event): void => {
    if (database.reportValidity())
      void attempt(event.target as Element, message, () => startSignIn(database.value));
  };
  return [
    <button type="button" class="primary" onclick={onclick}>
      Sign in with {issuer.split("/")[2]}
    </button>,
    <p class="divider muted">or</p>,
  ];
}

export function loginPage(issuer: string | null, notice: Child, onLogin: () => void): JSX.Element {
  const message = <div class="optional">{notice}</div>;
  const isLocal = ["127.0.0.1", "localhost", "[::1]"].includes(location.hostname);
  const submit = <button class={issuer ? null : "primary"}>Log in</button>;
  const database = (
    <input name="database" value={loginDatabase()} autocapitalize="none" required />
  ) as HTMLInputElement;
  const onsubmit = (event: Event): void => {
    event.preventDefault();
    const form = new FormData(event.target as HTMLFormElement);
    void attempt(submit, message, async () => {
      await logIn(String(form.get("user")), String(form.get("password")), database.value);
      onLogin();
    });
  };
  const advice = isLocal
    ? "If you started this node yourself, as in the demo, leave the password empty."
    : "Use your SQL role and its password.";
  return (
    <main class="login">
      <form class="card" onsubmit={onsubmit}>
        <img src="console/icon.svg" alt="" width="44" height="44" />
        <div>
          <h1>Log in to Cairn</h1>
          <p class="muted">
            {issuer ? "Use your organization's account, or a SQL role and its password." : advice}
          </p>
        </div>
        {message}
        {issuer && providerButton(issuer, message, database)}
        <label>
          Role
          <input
            name="user"
            value={isLocal ? "cairn" : ""}
            autocomplete="username"
            autocapitalize="none"
            required
          />
        </label>
        <label>
          Password
          <input name="password" type="password" autocomplete="current-password" />
        </label>
        <label>
          Database
          {database}
        </label>
        {submit}
        <small>
          To create a role, run this on a node:
          <br />
          <code>cairnctl user add NAME --monitor</code>
        </small>
      </form>
    </main>
  );
}

export function rolePage(proof: Proof, onLogin: () => void, onCancel: () => void): JSX.Element {
  const message = <div class="optional" />;
  const choose = (role: string) => (event: Event) =>
    void attempt(event.target as Element, message, async () => {
      await takeRole(proof, role);
      onLogin();
    });
  return (
    <main class="login">
      <form class="card">
        <img src="console/icon.svg" alt="" width="44" height="44" />
        <div>
          <h1>Choose a role</h1>
          <p class="muted">
            You are signed in as <strong>{proof.identity}</strong>.
          </p>
        </div>
        {message}
        {proof.roles.map((role) => (
          <button type="button" onclick={choose(role)}>
            {role}
          </button>
        ))}
        <button type="button" class="quiet" onclick={() => onCancel()}>
          Cancel
        </button>
      </form>
    </main>
  );
}
