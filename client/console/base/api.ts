// The client of the node's HTTP interface, which docs/reference/http-api.md describes.

export const APPLICATION_NAME = "cairn console";
const STATEMENT_TIMEOUT = "10s";
const QUERY_TIMEOUT_MS = 15_000;
const GET_TIMEOUT_MS = 6_000;
// A browser discards the end of a broken transfer, and with it the error.
const SQL_PATH = "api/v1/sql?late_error=body";

export interface Report {
  message: string;
  severity?: string;
  code?: string;
  detail?: string;
  hint?: string;
  context?: string;
  position?: number;
}

export class ApiError extends Error {
  /** `status` is the HTTP status, or 0 if no response arrived. */
  constructor(
    readonly status: number,
    readonly report: Report,
  ) {
    super(report.message);
  }

  static from(cause: unknown): ApiError {
    return cause instanceof ApiError ? cause : new ApiError(500, { message: String(cause) });
  }

  get isForbidden(): boolean {
    return this.status === 403 || this.report.code === "42501";
  }
}

export interface Result<Value> {
  columns: { name: string; type: string; type_oid: number }[];
  rows: Value[][];
  command?: string;
  row_count?: number;
  truncated?: boolean;
}

export interface SqlResponse<Value> {
  results?: Result<Value>[];
  notices?: Report[];
  duration_ms?: number;
  error?: Report;
}

export interface Session {
  secure: boolean;
  user: string | null;
  /** The issuer of the OpenID Connect provider. A node of an older version omits it. */
  issuer?: string | null;
  node: number;
  version: string;
}

/** Raises "expired" when the node no longer accepts the token. */
export const loginEvents = new EventTarget();

/** Returns the database of the login, in which the cluster-wide views are read. */
export function loginDatabase(): string {
  return sessionStorage.getItem("database") ?? "cairn";
}

interface RequestOptions {
  body?: object;
  signal?: AbortSignal;
  timeoutMs?: number;
}

/** Returns the status and the JSON of a response. A response in plain text becomes an error. */
async function send<T>(
  path: string,
  { body, signal, timeoutMs }: RequestOptions,
): Promise<[number, T & { error?: Report }]> {
  const headers = new Headers(body && { "Content-Type": "application/json" });
  const token = sessionStorage.getItem("token");
  if (token) headers.set("Authorization", `Bearer ${token}`);

  const request = new AbortController();
  const abort = (): void => request.abort();
  const timer = timeoutMs && setTimeout(abort, timeoutMs);
  if (signal?.aborted) abort();
  signal?.addEventListener("abort", abort);
  let response: Response;
  let text: string;
  try {
    response = await fetch(path, {
      method: body ? "POST" : "GET",
      headers,
      body: JSON.stringify(body),
      signal: request.signal,
    });
    text = await response.text();
  } catch {
    const isLate = request.signal.aborted && !signal?.aborted;
    const problem = isLate ? "did not answer a request in time" : "does not answer";
    throw new ApiError(0, { message: `The node at ${location.host} ${problem}.` });
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener("abort", abort);
  }

  if (response.status === 401 && token) {
    sessionStorage.removeItem("token");
    loginEvents.dispatchEvent(new Event("expired"));
  }
  if (!response.headers.get("Content-Type")?.startsWith("application/json")) {
    throw new ApiError(response.status, {
      message: text.trim().slice(0, 500) || response.statusText,
    });
  }
  return [response.status, JSON.parse(text)];
}

async function call<T>(path: string, options: RequestOptions): Promise<T> {
  const [status, answer] = await send<T>(path, { timeoutMs: QUERY_TIMEOUT_MS, ...options });
  if (answer.error) throw new ApiError(status, answer.error);
  return answer;
}

export function get<T>(path: string, signal?: AbortSignal): Promise<T> {
  return call(path, { signal, timeoutMs: GET_TIMEOUT_MS });
}

export function post<T>(path: string, body: object, timeoutMs = QUERY_TIMEOUT_MS): Promise<T> {
  return call(path, { body, timeoutMs });
}

export interface Grant {
  token: string;
  user: string;
}

/** `person` is the name at the identity provider, because several people can share a role. */
export function keepLogin({ token, user }: Grant, database: string, person = ""): void {
  // The editor's draft belongs to the user that wrote it.
  const owner = JSON.stringify([user, person]);
  if (sessionStorage.getItem("user") !== owner) sessionStorage.clear();
  sessionStorage.setItem("user", owner);
  sessionStorage.setItem("token", token);
  sessionStorage.setItem("database", database);
}

export async function logIn(user: string, password: string, database: string): Promise<void> {
  const body = { user, password: password || undefined, database };
  keepLogin(await post<Grant>("api/v1/login", body), database);
}

export async function logOut(): Promise<void> {
  try {
    await call("api/v1/logout", { body: {} });
  } finally {
    sessionStorage.clear();
  }
}

export interface QueryOptions {
  params?: (string | number | null)[];
  database?: string;
  signal?: AbortSignal;
}

/** Runs one of the console's own queries, and returns each row as an object. */
export async function query<Row>(
  sql: string,
  { params, database = loginDatabase(), signal }: QueryOptions,
): Promise<Row[]> {
  // No user's function, operator or setting affects such a session (base/config/tool_session.h).
  const settings = {
    application_name: APPLICATION_NAME,
    statement_timeout: STATEMENT_TIMEOUT,
    "cairn.tool_session": "administrative",
    search_path: "pg_catalog", // A load balancer may choose a node of an older version.
  };
  const { results = [] } = await call<SqlResponse<unknown>>(SQL_PATH, {
    body: { sql, params, database, settings },
    signal,
  });
  return results.flatMap(({ columns, rows }) =>
    rows.map(
      (row) => Object.fromEntries(columns.map(({ name }, index) => [name, row[index]])) as Row,
    ),
  );
}

/** Returns a text that changes when the role gains or loses a role or a database. */
export async function describeRights(signal: AbortSignal): Promise<string> {
  const rows = await query(
    `SELECT oid FROM pg_roles WHERE pg_has_role(oid, 'USAGE') UNION ALL
     SELECT oid FROM pg_database WHERE has_database_privilege(oid, 'CONNECT') ORDER BY 1`,
    { signal },
  );
  return JSON.stringify(rows);
}

/** `sql` may hold several statements. Each element of `statements` must hold exactly one. */
export type Script = { sql: string } | { statements: { sql: string; params?: null[] }[] };

/** Runs the user's statements without a time limit. An SQL error is part of the response. */
export async function execute(
  script: Script,
  database: string,
  maxRows: number,
  signal: AbortSignal,
): Promise<SqlResponse<string | null>> {
  const settings = { application_name: "cairn SQL editor" };
  const body = { ...script, database, settings, format: "text", max_rows: maxRows };
  const [, response] = await send<SqlResponse<string | null>>(SQL_PATH, { body, signal });
  return response;
}
