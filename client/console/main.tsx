// Starts the console: with the login form if the node needs one, and otherwise with the shell.
import "codemirror/lib/codemirror.css";
import "codemirror/addon/hint/show-hint.css";
import "./style/theme.css";
import "./style/layout.css";
import "./style/parts.css";
import "./style/editor.css";
import { ApiError, get, loginEvents, logOut, type Session } from "./base/api";
import { type Child, h } from "./base/dom";
import { providerLogoutUrl, redeem, takeProviderAnswer, takeRole } from "./base/sign_in";
import { startTheme } from "./base/theme";
import { Expired, loginPage, rolePage, StillSignedIn } from "./pages/login";
import { Shell } from "./shell";
import { Failure, ServerMessage } from "./ui/parts";

const RETRY_MS = 3_000;
let shell: AbortController | undefined;
let issuer: string | null = null;

function show(page: JSX.Element): void {
  shell?.abort();
  document.title = "Log in · Cairn";
  document.body.replaceChildren(page);
  page.querySelector<HTMLElement>("input, button")?.focus();
  if (document.activeElement instanceof HTMLInputElement) document.activeElement.select();
}

function showLogin(notice?: Child): void {
  show(loginPage(issuer, notice, start));
}

/** The browser forgets the token even if the node cannot be told. */
async function leave(): Promise<void> {
  const logoutUrl = providerLogoutUrl();
  shell?.abort();
  await Promise.allSettled([logOut()]);
  showLogin(logoutUrl !== null && <StillSignedIn logoutUrl={logoutUrl} />);
}

/** Handles the provider's answer, and returns true if the user is now logged in. */
async function continueSignIn(answer: URLSearchParams): Promise<boolean> {
  show(
    <main class="login" aria-busy="true">
      <p class="muted">Signing in…</p>
    </main>,
  );
  try {
    const proof = await redeem(answer);
    const [role, ...others] = proof.roles;
    if (role && !others.length) {
      await takeRole(proof, role);
      return true;
    }
    show(rolePage(proof, start, showLogin));
  } catch (cause) {
    const logoutUrl = providerLogoutUrl();
    showLogin(
      <ServerMessage tone="critical" report={ApiError.from(cause).report}>
        {logoutUrl && <a href={logoutUrl}>Sign out to use another account.</a>}
      </ServerMessage>,
    );
  }
  return false;
}

async function start(): Promise<void> {
  let session: Session;
  try {
    session = await get<Session>("api/v1/session");
  } catch (cause) {
    document.body.replaceChildren(
      <main class="login">
        <Failure error={ApiError.from(cause)} />
      </main>,
    );
    setTimeout(start, RETRY_MS);
    return;
  }
  issuer = session.issuer ?? null;
  const answer = takeProviderAnswer();
  if (session.secure && !session.user) {
    const hasExpired = sessionStorage.getItem("token") !== null;
    sessionStorage.removeItem("token");
    if (!answer) showLogin(hasExpired && <Expired />);
    else if (await continueSignIn(answer)) await start();
  } else {
    shell = new AbortController();
    new Shell(session, shell.signal, leave).show();
  }
}

loginEvents.addEventListener("expired", () => showLogin(<Expired />));
startTheme();
void start();
