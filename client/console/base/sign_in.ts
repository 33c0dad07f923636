// The browser's part of the sign-in through OpenID Connect. server/security/console_login.h has
// the protocol. All that links its steps is in this tab's session storage, so any node can serve each.
import { ApiError, type Grant, keepLogin, post } from "./api";

// A node may have to make three requests to the provider, of 10 seconds each.
const TIMEOUT_MS = 35_000;
const ATTEMPT_KEY = "sign-in";
const LOGOUT_KEY = "provider logout";
const START_AGAIN = "Sign in again to start over.";

interface Attempt {
  state: string;
  verifier: string;
  logout_url: string | null;
  database: string;
  /** The part of the address that names the console's page. It cannot lead to another site. */
  hash: string;
}

export interface Proof extends Attempt {
  id_token: string;
  identity: string;
  roles: string[];
}

const redirectUri = (): string => location.origin + location.pathname;

/** Leaves the console for the provider's page. */
export async function startSignIn(database: string): Promise<void> {
  const body = { redirect_uri: redirectUri() };
  const { url, ...secrets } = await post<{ url: string }>("api/v1/oidc/start", body, TIMEOUT_MS);
  sessionStorage.setItem(ATTEMPT_KEY, JSON.stringify({ ...secrets, database, hash: location.hash }));
  location.assign(url);
}

/** Returns the provider's answer if the address has one, and removes it from the history. */
export function takeProviderAnswer(): URLSearchParams | undefined {
  const answer = new URLSearchParams(location.search);
  if (!answer.has("code") && !answer.has("error")) return undefined;
  history.replaceState(null, "", redirectUri());
  return answer;
}

/** Anyone can write a link with an answer, so none of it is used or shown without the right state. */
function takeAttempt(answer: URLSearchParams): Attempt {
  const attempt: Attempt | null = JSON.parse(sessionStorage.getItem(ATTEMPT_KEY) ?? "null");
  if (!attempt || attempt.state !== answer.get("state")) {
    throw new ApiError(400, {
      message: "This sign-in was not started in this tab, or it has already been used.",
      hint: START_AGAIN,
    });
  }
  sessionStorage.removeItem(ATTEMPT_KEY);
  history.replaceState(null, "", redirectUri() + attempt.hash);
  return attempt;
}

/** Exchanges the provider's answer for a proof of identity and the roles that it allows. */
export async function redeem(answer: URLSearchParams): Promise<Proof> {
  const attempt = takeAttempt(answer);
  const error = answer.get("error");
  if (error !== null) {
    throw new ApiError(401, {
      message: "The identity provider did not sign you in.",
      code: error.slice(0, 100),
      detail: answer.get("error_description")?.slice(0, 1000),
      hint:
        error === "access_denied"
          ? "Sign in again, or ask the provider's administrator for access to Cairn."
          : "Sign in again. If that fails too, show this message to your administrator.",
    });
  }
  // A user who is refused now needs the sign-out page, or the provider picks the same account again.
  sessionStorage.setItem(LOGOUT_KEY, attempt.logout_url ?? "");
  const { verifier, database } = attempt;
  const body = { redirect_uri: redirectUri(), code: answer.get("code"), verifier, database };
  return { ...attempt, ...(await post<Proof>("api/v1/oidc/redeem", body, TIMEOUT_MS)) };
}

export async function takeRole(proof: Proof, user: string): Promise<void> {
  const { id_token, verifier, database } = proof;
  const body = { id_token, verifier, user, database };
  keepLogin(await post<Grant>("api/v1/oidc/login", body, TIMEOUT_MS), database, proof.identity);
  sessionStorage.setItem(LOGOUT_KEY, proof.logout_url ?? "");
}

/** Returns the provider's sign-out page, "" if it has none, or null if this tab has not signed in. */
export function providerLogoutUrl(): string | null {
  return sessionStorage.getItem(LOGOUT_KEY);
}
