// oidc_provider.mjs PACKAGE_DIR PORT [CERTIFICATE KEY]: an OpenID Connect provider on loopback, built
// on npm's oidc-provider. oidc.sh starts it, and describes its accounts, clients and routes.
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import http from "node:http";
import https from "node:https";
import { createRequire } from "node:module";
import { resolve } from "node:path";
import { text } from "node:stream/consumers";
import { pathToFileURL } from "node:url";

const [packageDir, port, certificate, key] = process.argv.slice(2);
const require = createRequire(resolve(packageDir, "index.js"));
const { default: Provider } = await import(pathToFileURL(require.resolve("oidc-provider")));

const ISSUER = `${certificate ? "https" : "http"}://127.0.0.1:${port}`;
const AUDIENCE = process.env.OIDC_AUDIENCE || "cairn";
const REDIRECTS = (process.env.OIDC_REDIRECTS || `${ISSUER}/unused`).split(" ");
const RESOURCE = "urn:cairn:test";
const DEVICE_GRANT = "urn:ietf:params:oauth:grant-type:device_code";
const HOUR_S = 3600;
const GROUPS = { alice: ["admins", "analysts"], bob: ["analysts"], carol: [] };

// These can be changed through /test/configure.
const options = { groups: GROUPS, id_token_ttl: HOUR_S, id_token_claims: {}, outage: null };
const requestCounts = {};

const claimsOf = (name) => ({
  sub: name,
  preferred_username: name,
  email: `${name}@example.com`,
  email_verified: true,
  groups: options.groups[name] ?? [],
});
const resourceServer = (audience, scope = "sql", alg = "RS256") => ({
  audience,
  scope,
  accessTokenFormat: "jwt",
  jwt: { sign: { alg } },
});
const signingKey = (type, parameters) => ({
  ...generateKeyPairSync(type, parameters).privateKey.export({ format: "jwk" }),
  kid: randomUUID(),
});
const client = (id, secret, method = secret ? "client_secret_basic" : "none") => ({
  client_id: id,
  client_secret: secret,
  token_endpoint_auth_method: method,
  grant_types: ["authorization_code", DEVICE_GRANT],
  redirect_uris: REDIRECTS,
  post_logout_redirect_uris: REDIRECTS.map((url) => new URL("/", url).href),
});

// The package's own pages load fonts from the Internet, so all of them are replaced.
const page = (title, body = "") =>
  `<!DOCTYPE html><title>${title}</title><link rel="icon" href="data:,"><h2>${title}</h2>${body}`;
const show = (title) => (context) => void (context.body = page(title));
const showForm = (title, id, extra) => (context, form) => {
  context.body = page(title, `${form}<button form="${id}" ${extra ?? ""}>Continue</button>`);
};

const provider = new Provider(ISSUER, {
  clients: [client("public"), client("confidential", "s3cret +:%/&")],
  jwks: {
    keys: [
      signingKey("rsa", { modulusLength: 2048 }),
      signingKey("ec", { namedCurve: "P-256" }),
      signingKey("ed25519"),
    ],
  },
  // AD FS has this member. A test can give a token this issuer by overriding its claims.
  discovery: { access_token_issuer: `urn:test:${port}` },
  cookies: { keys: [randomUUID()] },
  claims: { openid: ["sub"], email: ["email", "email_verified"], profile: ["preferred_username", "groups"] },
  conformIdTokenClaims: false,
  findAccount: (_, name) => ({ accountId: name, claims: () => claimsOf(name) }),
  extraTokenClaims: (_, token) => claimsOf(token.accountId),
  formats: { customizers: { jwt: (_, token, jwt) => Object.assign(jwt.payload, token.overrides) } },
  pkce: { required: () => true },
  ttl: {
    ...Object.fromEntries(
      ["AccessToken", "DeviceCode", "Grant", "Interaction", "Session"].map((kind) => [kind, HOUR_S]),
    ),
    IdToken: () => options.id_token_ttl,
  },
  renderError: (context, details) => {
    context.type = "text";
    context.body = JSON.stringify(details);
  },
  features: {
    devInteractions: { enabled: false },
    deviceFlow: {
      enabled: true,
      userCodeInputSource: showForm("Enter the code", "op.deviceInputForm"),
      userCodeConfirmSource: showForm("Confirm the device", "op.deviceConfirmForm"),
      successSource: show("The device is signed in"),
    },
    rpInitiatedLogout: {
      logoutSource: showForm("Sign out of the provider", "op.logoutForm", 'name="logout" value="yes"'),
      postLogoutSuccessSource: show("Signed out of the provider"),
    },
    resourceIndicators: {
      defaultResource: () => RESOURCE,
      useGrantedResource: () => true,
      getResourceServerInfo: () => resourceServer(AUDIENCE),
    },
  },
});

// This lets a test add or replace claims. The package still sets iss, aud, iat and exp itself.
const { payload: idTokenPayload } = provider.IdToken.prototype;
provider.IdToken.prototype.payload = async function payload() {
  Object.assign(this.extra, options.id_token_claims);
  return idTokenPayload.call(this);
};

function grantAll(accountId, clientId, scope) {
  const grant = new provider.Grant({ accountId, clientId });
  grant.addOIDCScope(scope ?? "openid");
  grant.addResourceScope(RESOURCE, "sql");
  return grant.save();
}

/** The sign-in page. It takes any name without a password, and asks for no consent. */
async function interact(request, response) {
  const { params, session, prompt } = await provider.interactionDetails(request, response);
  if (request.method === "GET" && prompt.name === "login") {
    response.setHeader("Content-Type", "text/html");
    const form = `<form method="post"><input name="login" autofocus>
      <button>Continue</button><button name="deny" value="yes">Deny</button></form>`;
    return response.end(page("Test provider", form));
  }
  const form = new URLSearchParams(await text(request));
  const accountId = form.get("login") ?? session.accountId;
  const result = form.has("deny")
    ? { error: "access_denied", error_description: "<b>The user</b> said no" }
    : {
        login: { accountId },
        consent: { grantId: await grantAll(accountId, params.client_id, params.scope) },
      };
  return provider.interactionFinished(request, response, result);
}

const TEST_ROUTES = {
  async token(form) {
    const token = new provider.AccessToken({
      accountId: form.get("account"),
      client: await provider.Client.find("public"),
      scope: form.get("scope") ?? "sql",
    });
    token.resourceServer = new provider.ResourceServer(
      RESOURCE,
      resourceServer(form.get("audience") ?? AUDIENCE, token.scope, form.get("alg") ?? "RS256"),
    );
    token.overrides = JSON.parse(form.get("claims") ?? "{}");
    return token.save();
  },
  async approve(form) {
    const userCode = form.get("user_code").replace(/\W/g, "");
    const code = await provider.DeviceCode.findByUserCode(userCode);
    const accountId = form.get("account");
    const { scope } = code.params;
    const grantId = await grantAll(accountId, code.clientId, scope);
    await Object.assign(code, { accountId, grantId, scope, resource: RESOURCE }).save();
    return "approved";
  },
  configure: (form) => JSON.stringify(Object.assign(options, JSON.parse(form.get("options")))),
  count: (form) => String(requestCounts[form.get("path")] ?? 0),
};

const serveProvider = provider.callback();
async function serve(request, response) {
  const { pathname } = new URL(request.url, ISSUER);
  const [, folder, name] = pathname.split("/");
  requestCounts[pathname] = (requestCounts[pathname] ?? 0) + 1;
  try {
    if (pathname === "/token" && options.outage === "hang") return;
    if (pathname === "/token" && options.outage === "error") response.writeHead(502).end();
    else if (folder === "interaction") await interact(request, response);
    else if (folder !== "test") await serveProvider(request, response);
    else response.end(await TEST_ROUTES[name](new URLSearchParams(await text(request))));
  } catch (error) {
    console.error(error);
    response.writeHead(500).end(String(error));
  }
}

provider.on("server_error", (_, error) => console.error(error));
const server = certificate
  ? https.createServer({ cert: readFileSync(certificate), key: readFileSync(key) }, serve)
  : http.createServer(serve);
server.listen(Number(port), "127.0.0.1", () => console.log(`ready: ${ISSUER}`));
