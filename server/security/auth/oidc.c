/* oidc.c: fetches and caches the documents of identity providers. */
#include "server/security/auth/oidc.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/os/web_request.h"
#include "base/runtime/core.h"
#include "base/runtime/log.h"
#include "base/runtime/sync.h"

#define WELL_KNOWN "/.well-known/"

enum { ANSWER_BYTES_MAX = 256 * 1024, POSTS_MAX = 16, POLL_MS = 50, NS_PER_MS = 1000000 };

struct documents {
    struct jsonb discovery, key_set;
};

/* The cache entry of one issuer. Only core 0 uses it. */
struct provider {
    struct provider *next;
    struct oidc *oidc;
    struct arena names; /* It holds the strings of `issuer`. */
    struct oidc_issuer issuer;
    struct arena arena; /* It holds the documents. */
    struct documents documents;
    mono_ns fresh_until, usable_until, paused_until;
    struct err failure; /* The result of the last fetch. */
    bool is_fetching, is_fetch_for_key;
    struct cond fetched;
    uint64_t fetch_count; /* The number of fetches that have ended. */
    uint32_t user_count, post_count;
};

struct oidc {
    struct core *core;
    struct oidc_times times;
    struct provider *providers;
    struct task_group fetches;
};

/* A request to core 0. The caller waits meanwhile, so core 0 may use the caller's arena. */
struct call {
    struct oidc *oidc;
    const struct oidc_issuer *issuer;
    const struct jwt *jwt; /* The token whose key is needed, or NULL. */
    const struct oidc_grant *grant;
    bool is_poll;   /* The call does not wait for a fetch, and sets is_pending instead. */
    bool is_repeat; /* The call starts no fetch. */
    bool is_pending;
    struct arena *arena;
    struct documents documents;
    struct jsonb answer;
    struct err *err;
    int rc;
};

/* ---- issuer identifiers ---- */

static const char *trim_slash(const char *url, struct arena *arena)
{
    size_t len = strlen(url);
    return arena_strndup(arena, url, len - (len && url[len - 1] == '/'));
}

bool oidc_is_valid_issuer(const char *url)
{
    return web_url_classify(url) != WEB_URL_REFUSED && !strchr(url, '?');
}

const char *oidc_discovery_url(const char *issuer_url, struct arena *arena)
{
    if (strstr(issuer_url, WELL_KNOWN))
        return issuer_url;
    return arena_printf(arena, "%s" WELL_KNOWN "openid-configuration",
                        trim_slash(issuer_url, arena));
}

/* The well-known part is a suffix in OpenID Connect, and precedes the path in RFC 8414. */
bool oidc_is_issuer(const char *issuer_url, const char *identifier, struct arena *arena)
{
    const char *part = strstr(issuer_url, WELL_KNOWN);
    if (part)
        issuer_url = arena_printf(arena, "%.*s%s", (int)(part - issuer_url), issuer_url,
                                  strchrnul(part + strlen(WELL_KNOWN), '/'));
    return strcmp(trim_slash(issuer_url, arena), trim_slash(identifier, arena)) == 0;
}

static int read_endpoint(const struct oidc_issuer *issuer, struct jsonb discovery, const char *name,
                         struct arena *arena, const char **out, struct err *err)
{
    const char *url = jwt_string(discovery, name, arena);
    enum web_url_kind kind = url ? web_url_classify(url) : WEB_URL_REFUSED;
    if (kind == WEB_URL_REFUSED || (kind != WEB_URL_HTTPS && kind != web_url_classify(issuer->url)))
        return err_set(err, ERR_CONNECTION_FAILURE,
                       "the discovery document of %.200s has no HTTPS URL in \"%s\"", issuer->url,
                       name);
    *out = url;
    return 0;
}

/* ---- fetching ---- */

static int request_object(struct task *task, const struct provider *provider,
                          struct web_request request, struct arena *arena, struct jsonb *out,
                          struct err *err)
{
    struct buf body = {0};
    long status = 0;
    request.ca_file = provider->issuer.ca_file;
    request.timeout_ms = provider->oidc->times.request_ms;
    request.answer_bytes_max = ANSWER_BYTES_MAX;
    int rc = web_request_run(task, &request, &status, &body, err);
    bool is_object = !rc && jwt_parse_object(body.data, body.len, arena, out);
    buf_done(&body);
    if (rc || (is_object && status == 200))
        return rc;
    const char *refusal = is_object && request.form ? jwt_string(*out, "error", arena) : NULL;
    if (refusal)
        return err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION,
                       "%.200s refused the request with the error \"%.60s\"", request.url, refusal);
    return err_set(err, ERR_CONNECTION_FAILURE, "%.200s answered with HTTP status %ld%s",
                   request.url, status, status == 200 ? ", but not with a JSON object" : "");
}

static int fetch_documents(struct task *task, const struct provider *provider, struct arena *arena,
                           struct documents *out, struct err *err)
{
    const struct oidc_issuer *issuer = &provider->issuer;
    struct web_request request = {.url = oidc_discovery_url(issuer->url, arena)};
    struct jsonb keys;
    if (request_object(task, provider, request, arena, &out->discovery, err))
        return err->code;
    const char *identifier = jwt_string(out->discovery, "issuer", arena);
    bool is_chosen = strstr(issuer->url, WELL_KNOWN); /* The rule names the document itself. */
    if (!identifier || !(is_chosen || oidc_is_issuer(issuer->url, identifier, arena)))
        return err_set(err, ERR_CONNECTION_FAILURE,
                       "the discovery document %.150s describes another issuer, \"%.150s\"",
                       request.url, identifier ? identifier : "");
    if (read_endpoint(issuer, out->discovery, "jwks_uri", arena, &request.url, err) ||
        request_object(task, provider, request, arena, &out->key_set, err))
        return err->code;
    if (!jwt_member(out->key_set, "keys", &keys) || jsonb_kind(keys) != JSON_ARRAY)
        return err_set(err, ERR_CONNECTION_FAILURE, "%.200s is not a JSON Web Key Set",
                       request.url);
    return 0;
}

static struct jsonb copy_document(struct jsonb document, struct arena *arena)
{
    return (struct jsonb){arena_memdup(arena, document.at, document.len), document.len};
}

static struct documents copy_documents(const struct documents *from, struct arena *arena)
{
    return (struct documents){copy_document(from->discovery, arena),
                              copy_document(from->key_set, arena)};
}

static void run_fetch(struct task *task, void *arg)
{
    struct provider *provider = arg;
    const struct oidc_times *times = &provider->oidc->times;
    struct arena scratch;
    struct documents documents = {0};
    struct err err = {0};
    arena_init(&scratch, NULL);
    int rc = fetch_documents(task, provider, &scratch, &documents, &err);
    mono_ns now = env_mono_ns(task->env);
    if (!rc) {
        arena_reset(&provider->arena);
        provider->documents = copy_documents(&documents, &provider->arena);
        provider->fresh_until = now + (uint64_t)times->fresh_ms * NS_PER_MS;
        provider->usable_until = now + (uint64_t)times->usable_ms * NS_PER_MS;
    } else if (!task_is_cancelled(task)) {
        log_event(task->env->log, LOG_WARN, "issuer_unavailable",
                  LOG_TEXT("issuer", provider->issuer.url), LOG_TEXT("reason", err.message));
    }
    arena_done(&scratch);
    if (rc || provider->is_fetch_for_key)
        provider->paused_until = now + (uint64_t)times->pause_ms * NS_PER_MS;
    provider->failure = err;
    provider->is_fetching = provider->is_fetch_for_key = false;
    provider->fetch_count++;
    cond_broadcast(&provider->fetched);
}

/* ---- the cache ---- */

static void destroy_provider(struct provider *provider)
{
    arena_done(&provider->names);
    arena_done(&provider->arena);
    free(provider);
}

static bool is_same_issuer(const struct oidc_issuer *a, const struct oidc_issuer *b)
{
    return strcmp(a->url, b->url) == 0 &&
           strcmp(a->ca_file ? a->ca_file : "", b->ca_file ? b->ca_file : "") == 0;
}

/* Finds or adds an entry, and removes those that hold nothing of use. Issuers come from the
 * cluster's settings, so clients cannot lengthen the list. */
static struct provider *find_provider(struct oidc *oidc, const struct oidc_issuer *issuer,
                                      mono_ns now)
{
    for (struct provider **link = &oidc->providers, *entry; (entry = *link);) {
        if (is_same_issuer(&entry->issuer, issuer))
            return entry;
        if (entry->user_count || entry->is_fetching || now < entry->usable_until ||
            now < entry->paused_until) {
            link = &entry->next;
            continue;
        }
        *link = entry->next;
        destroy_provider(entry);
    }
    struct provider *provider = mem_zalloc(1, sizeof *provider);
    provider->next = oidc->providers;
    provider->oidc = oidc;
    arena_init(&provider->names, NULL);
    arena_init(&provider->arena, NULL);
    cond_init(&provider->fetched);
    provider->issuer.url = arena_strdup(&provider->names, issuer->url);
    if (issuer->ca_file)
        provider->issuer.ca_file = arena_strdup(&provider->names, issuer->ca_file);
    oidc->providers = provider;
    return provider;
}

/* Copies usable documents into the call, after a fetch if one is needed and allowed. */
static int obtain_documents(struct task *task, struct provider *provider, struct call *call)
{
    mono_ns now = env_mono_ns(task->env);
    bool is_usable = now < provider->usable_until;
    bool lacks_key = is_usable && call->jwt && !jwt_has_key(call->jwt, provider->documents.key_set);
    bool is_due = !is_usable || lacks_key || now >= provider->fresh_until;
    if (is_due && !call->is_repeat && !provider->is_fetching && now >= provider->paused_until) {
        provider->is_fetching = true;
        provider->is_fetch_for_key = lacks_key;
        task_group_spawn(&provider->oidc->fetches, TASK_TXN, "oidc_fetch", run_fetch, provider);
    }
    if (call->is_poll && !is_usable) {
        call->is_pending = provider->is_fetching;
        return err_set(call->err, ERR_CONNECTION_FAILURE, "the documents of %.200s are not cached",
                       provider->issuer.url);
    }

    uint64_t fetch_count = provider->fetch_count;
    while ((!is_usable || lacks_key) && provider->is_fetching &&
           provider->fetch_count == fetch_count)
        if (cond_wait(task, &provider->fetched, TASK_FOREVER) == PARK_CANCELED)
            return task_cancel_error(task, call->err);
    if ((!is_usable || lacks_key) && provider->failure.code) {
        *call->err = provider->failure;
        return call->err->code;
    }
    call->documents = copy_documents(&provider->documents, call->arena);
    return 0;
}

static int post_grant(struct task *task, struct provider *provider, struct call *call)
{
    struct web_request request = {.form = call->grant->form,
                                  .authorization = call->grant->authorization};
    if (read_endpoint(call->issuer, call->documents.discovery, "token_endpoint", call->arena,
                      &request.url, call->err))
        return call->err->code;
    if (provider->post_count == POSTS_MAX)
        return err_set(call->err, ERR_CONNECTION_FAILURE,
                       "%d requests to %.200s are still waiting for an answer", POSTS_MAX,
                       request.url);
    provider->post_count++;
    int rc = request_object(task, provider, request, call->arena, &call->answer, call->err);
    provider->post_count--;
    return rc;
}

static void serve_call(struct task *task, void *arg)
{
    struct call *call = arg;
    struct provider *provider = find_provider(call->oidc, call->issuer, env_mono_ns(task->env));
    provider->user_count++;
    call->rc = obtain_documents(task, provider, call);
    if (!call->rc && call->grant)
        call->rc = post_grant(task, provider, call);
    provider->user_count--;
}

static int run_call(struct task *task, struct call *call)
{
    core_call_cancelable(task, call->oidc->core, TASK_TXN, serve_call, call);
    return call->rc;
}

/* ---- the interface ---- */

struct oidc *oidc_create(struct task *task, struct oidc_times times)
{
    assert(times.pause_ms < times.usable_ms); /* Documents outlast the pause after their fetch. */
    struct oidc *oidc = mem_zalloc(1, sizeof *oidc);
    oidc->core = task->core;
    oidc->times = times;
    task_group_init(&oidc->fetches, task->core);
    return oidc;
}

void oidc_destroy(struct task *task, struct oidc *oidc)
{
    struct err ignored;
    task_group_cancel(&oidc->fetches, ERR_ADMIN_SHUTDOWN, "the node is shutting down");
    if (task_group_wait(task, &oidc->fetches, &ignored))
        err_clear(&ignored); /* The fetches have ended in either case. */
    for (struct provider *provider = oidc->providers, *next; provider; provider = next) {
        next = provider->next;
        destroy_provider(provider);
    }
    free(oidc);
}

int oidc_endpoint(struct task *task, struct oidc *oidc, const struct oidc_issuer *issuer,
                  const char *name, struct arena *arena, const char **out, struct err *err)
{
    struct call call = {.oidc = oidc, .issuer = issuer, .arena = arena, .err = err};
    int rc = run_call(task, &call);
    return rc ? rc : read_endpoint(issuer, call.documents.discovery, name, arena, out, err);
}

/* Returns the issuer that the token must name. AD FS gives its access tokens another one than its
 * ID tokens. */
static const char *expect_issuer(struct jsonb discovery, const struct oidc_check *check,
                                 const char *claimed, struct arena *arena)
{
    const char *other = jwt_string(discovery, "access_token_issuer", arena);
    bool names_other = other && !check->is_id_token && strcmp(other, claimed) == 0;
    return names_other ? other : jwt_string(discovery, "issuer", arena);
}

static bool issues_as(struct jsonb discovery, const char *identifier, struct arena *arena)
{
    struct oidc_check check = {.is_id_token = false};
    return strcmp(expect_issuer(discovery, &check, identifier, arena), identifier) == 0;
}

/* The fetches run at the same time, and any of them may bring the answer, so the caller polls. Only
 * the first round starts fetches, which bounds the wait. */
uint32_t oidc_find_issuer(struct task *task, struct oidc *oidc, const struct oidc_issuer *issuers,
                          uint32_t count, const char *identifier)
{
    struct err ignored;
    for (bool is_repeat = false;; is_repeat = true) {
        bool is_pending = false;
        for (uint32_t i = 0; i < count; i++) {
            struct arena arena;
            arena_init(&arena, NULL);
            struct call call = {.oidc = oidc,
                                .issuer = &issuers[i],
                                .is_poll = true,
                                .is_repeat = is_repeat,
                                .arena = &arena,
                                .err = &ignored};
            bool is_found =
                !run_call(task, &call) && issues_as(call.documents.discovery, identifier, &arena);
            arena_done(&arena);
            if (is_found)
                return i;
            is_pending |= call.is_pending;
        }

        if (!is_pending || task_sleep(task, (uint64_t)POLL_MS * NS_PER_MS, &ignored))
            return count;
    }
}

static int refuse_issuer(const char *claimed, const char *expected, struct err *err)
{
    return err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION,
                   "the token's issuer is \"%.150s\" instead of \"%.150s\"", claimed, expected);
}

int oidc_verify(struct task *task, struct oidc *oidc, const struct oidc_issuer *issuer,
                const struct oidc_check *check, struct arena *arena, struct jsonb *claims,
                struct err *err)
{
    struct jwt jwt;
    struct call call = {.oidc = oidc, .issuer = issuer, .arena = arena, .err = err};
    if (jwt_parse(check->token, arena, &jwt, err))
        return err->code;
    const char *claimed = jwt_string(jwt.claims, "iss", arena);
    if (!claimed)
        return refuse_issuer("", issuer->url, err);

    /* The unknown key of another provider's token must not cause a fetch. */
    if (!oidc_is_issuer(issuer->url, claimed, arena)) {
        if (run_call(task, &call))
            return err->code;
        const char *expected = expect_issuer(call.documents.discovery, check, claimed, arena);
        if (strcmp(expected, claimed) != 0)
            return refuse_issuer(claimed, expected, err);
    }

    call.jwt = &jwt;
    if (run_call(task, &call))
        return err->code;
    struct jwt_policy policy = {.issuer =
                                    expect_issuer(call.documents.discovery, check, claimed, arena),
                                .audience = check->audience,
                                .scope = check->scope,
                                .now_s = (int64_t)(env_wall_us(task->env) / 1000000)};
    if (jwt_verify(&jwt, call.documents.key_set, &policy, arena, err))
        return err->code;
    *claims = jwt.claims;
    return 0;
}

int oidc_request_token(struct task *task, struct oidc *oidc, const struct oidc_issuer *issuer,
                       const struct oidc_grant *grant, struct arena *arena, struct jsonb *answer,
                       struct err *err)
{
    struct call call = {.oidc = oidc, .issuer = issuer, .grant = grant, .arena = arena, .err = err};
    if (run_call(task, &call))
        return err->code;
    *answer = call.answer;
    return 0;
}
