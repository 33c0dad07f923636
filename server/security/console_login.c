#include "server/security/console_login.h"

#include <openssl/sha.h>
#include <stdlib.h>
#include <string.h>

#include "base/crypto/base64.h"
#include "base/runtime/compute.h"
#include "planner/catalog/role.h"
#include "server/catalog/node_catalog.h"
#include "server/security/auth/oidc.h"
#include "server/security/auth/token_rule.h"

#define URL_SAFE "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
#define SIGN_IN_AGAIN "Sign in again. If that fails too, show this message to your administrator."

/* RANDOM_LEN is the length of RANDOM_BYTES in base64url. */
enum { RANDOM_BYTES = 32, RANDOM_LEN = 43, REDIRECT_URI_BYTES_MAX = 2000 };

/* ---- encodings ---- */

static const char *encode_base64url(const uint8_t *data, size_t len, struct arena *arena)
{
    struct buf text = {0};
    base64_put(&text, data, len);
    while (text.data[text.len - 1] == '=')
        text.len--;
    for (size_t i = 0; i < text.len; i++)
        if (text.data[i] == '+' || text.data[i] == '/')
            text.data[i] = text.data[i] == '+' ? '-' : '_';
    return arena_take_text(arena, &text);
}

static const char *escape(const char *value, struct arena *arena)
{
    struct buf text = {0};
    for (; *value; value++)
        buf_printf(&text, strchr(URL_SAFE ".~", *value) ? "%c" : "%%%02X", (uint8_t)*value);
    return arena_take_text(arena, &text);
}

static const char *add_query(const char *url, const char *query, struct arena *arena)
{
    return arena_printf(arena, "%s%c%s", url, strchr(url, '?') ? '&' : '?', query);
}

static const char *make_random(const struct console_login *step)
{
    uint8_t random[RANDOM_BYTES];
    env_random(step->task->env, random, sizeof random);
    return encode_base64url(random, sizeof random, step->arena);
}

static const char *hash_text(const char *text, struct arena *arena)
{
    uint8_t digest[SHA256_DIGEST_LENGTH];
    SHA256((const uint8_t *)text, strlen(text), digest);
    return encode_base64url(digest, sizeof digest, arena);
}

static const char *derive_nonce(const char *verifier, struct arena *arena)
{
    return hash_text(arena_printf(arena, "nonce:%s", verifier), arena);
}

static int check_arguments(const struct console_login *step, struct err *err)
{
    const char *uri = step->redirect_uri, *verifier = step->verifier;
    if (uri && (strlen(uri) > REDIRECT_URI_BYTES_MAX ||
                (strncmp(uri, "https://", 8) != 0 && strncmp(uri, "http://", 7) != 0)))
        return err_set(err, ERR_PROTOCOL_VIOLATION,
                       "redirect_uri must be an HTTP or HTTPS URL of at most %d bytes",
                       REDIRECT_URI_BYTES_MAX);
    if (verifier && (strspn(verifier, URL_SAFE) != RANDOM_LEN || verifier[RANDOM_LEN]))
        return err_set(err, ERR_PROTOCOL_VIOLATION,
                       "verifier must be the one from the start of the sign-in");
    return 0;
}

/* ---- the provider ---- */

static const struct rule *skip_to_client(const struct rule *rule)
{
    while (rule && !rule->options[RULE_OPTION_client_id])
        rule = rule->next;
    return rule;
}

/* Sets *out to the first rule with a client_id. All such rules describe the same client. */
static int find_client(struct sql_node *node, struct arena *arena, const struct rule **out,
                       struct err *err)
{
    struct rule *rules = NULL;
    struct catalog *catalog = node_catalog_get(node->catalog, NULL);
    int rc = hba_parse(login_rules(catalog), arena, &rules, err);
    catalog_unref(catalog);
    *out = skip_to_client(rules);
    if (rc || *out)
        return rc;
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "the console has no identity provider");
    err_hint(err, "An administrator can add the option client_id to an oauth or jwt login rule.");
    return ERR_OBJECT_NOT_IN_PREREQUISITE_STATE;
}

const char *console_login_issuer(struct sql_node *node, struct arena *arena)
{
    const struct rule *client;
    struct err ignored;
    return node->login && !find_client(node, arena, &client, &ignored)
               ? client->options[RULE_OPTION_issuer]
               : NULL;
}

int console_login_start(const struct console_login *step, struct console_start *out,
                        struct err *err)
{
    struct arena *arena = step->arena;
    struct oidc *oidc = step->node->login->oidc;
    const struct rule *client;
    const char *url, *logout_url;
    struct err ignored;
    if (check_arguments(step, err) || find_client(step->node, arena, &client, err))
        return err->code;
    struct oidc_issuer issuer = token_rule_issuer(client);
    if (oidc_endpoint(step->task, oidc, &issuer, "authorization_endpoint", arena, &url, err))
        return err->code;
    const char *id = escape(client->options[RULE_OPTION_client_id], arena);
    const char *scope = client->options[RULE_OPTION_client_scope];
    *out = (struct console_start){.state = make_random(step), .verifier = make_random(step)};
    const char *query = arena_printf(
        arena,
        "response_type=code&client_id=%s&redirect_uri=%s&scope=openid%%20%s&state=%s&nonce=%s"
        "&code_challenge=%s&code_challenge_method=S256",
        id, escape(step->redirect_uri, arena), escape(scope ? scope : "profile email", arena),
        out->state, derive_nonce(out->verifier, arena), hash_text(out->verifier, arena));
    out->url = add_query(url, query, arena);
    if (!oidc_endpoint(step->task, oidc, &issuer, "end_session_endpoint", arena, &logout_url,
                       &ignored))
        out->logout_url = add_query(logout_url, arena_printf(arena, "client_id=%s", id), arena);
    return 0;
}

/* Turns the message of a refusal into the detail of one that says which step has failed. */
static int explain_refusal(const char *message, struct err *err)
{
    if (err->code != ERR_INVALID_AUTHORIZATION_SPECIFICATION)
        return err->code;
    struct err cause = *err;
    err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION, "%s", message);
    err_detail(err, "Reason: %.380s.", cause.message);
    return err_hint(err, SIGN_IN_AGAIN);
}

/* The ID and the secret are percent-encoded first (RFC 6749, section 2.3.1). */
static const char *make_authorization(const char *id, const char *secret, struct arena *arena)
{
    const char *pair = arena_printf(arena, "%s:%s", escape(id, arena), escape(secret, arena));
    struct buf text = {0};
    buf_put_text(&text, "Basic ");
    base64_put(&text, pair, strlen(pair));
    return arena_take_text(arena, &text);
}

static int request_id_token(struct console_login *step, const struct rule *client, const char *code,
                            struct err *err)
{
    struct arena *arena = step->arena;
    const char *id = client->options[RULE_OPTION_client_id];
    const char *secret = client->options[RULE_OPTION_client_secret];
    struct oidc_issuer issuer = token_rule_issuer(client);
    struct oidc_grant grant = {
        .form = arena_printf(
            arena, "grant_type=authorization_code&code=%s&redirect_uri=%s&code_verifier=%s",
            escape(code, arena), escape(step->redirect_uri, arena), step->verifier)};
    struct jsonb answer;
    if (secret)
        grant.authorization = make_authorization(id, secret, arena);
    else
        grant.form = arena_printf(arena, "%s&client_id=%s", grant.form, escape(id, arena));
    if (oidc_request_token(step->task, step->node->login->oidc, &issuer, &grant, arena, &answer,
                           err))
        return explain_refusal("the identity provider refused to complete the sign-in", err);
    step->id_token = jwt_string(answer, "id_token", arena);
    if (step->id_token)
        return 0;
    err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION, "the identity provider sent no ID token");
    return err_hint(err, "Ask your administrator to allow the scope openid for this client.");
}

/* Applies section 3.1.3.7 of OpenID Connect Core 1.0. */
static int verify_id_token(const struct console_login *step, const struct rule *client,
                           struct jsonb *claims, struct err *err)
{
    static const char message[] = "the ID token is not acceptable";
    struct arena *arena = step->arena;
    struct oidc_issuer issuer = token_rule_issuer(client);
    struct oidc_check check = {.token = step->id_token,
                               .audience = client->options[RULE_OPTION_client_id],
                               .is_id_token = true};
    uint32_t audience_count;
    if (oidc_verify(step->task, step->node->login->oidc, &issuer, &check, arena, claims, err))
        return explain_refusal(message, err);
    const char *nonce = jwt_string(*claims, "nonce", arena);
    const char *party = jwt_string(*claims, "azp", arena);
    jwt_strings(*claims, "aud", arena, &audience_count);
    if (!nonce || strcmp(nonce, derive_nonce(step->verifier, arena)) != 0)
        err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION, "it belongs to another sign-in");
    else if (party ? strcmp(party, check.audience) != 0 : audience_count > 1)
        err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION, "it was issued to another client");
    else
        return 0;
    return explain_refusal(message, err);
}

/* ---- roles ---- */

static bool has_client(const struct login *login)
{
    return login->rule && login->rule->options[RULE_OPTION_client_id];
}

int console_login_accept(const struct console_login *step, struct login *login, struct err *err)
{
    struct jsonb claims;
    if (check_arguments(step, err))
        return err->code;
    if (!has_client(login))
        return err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION,
                       "the login rule for role \"%.63s\" has no client_id", login->role);
    if (verify_id_token(step, login->rule, &claims, err))
        return err->code;
    return token_login_accept(step->task, step->node, login, claims, err);
}

/* A superset of the roles that a person may take. It saves a check of every role in the cluster. */
struct candidates {
    struct buf names; /* An array of string pointers. */
    bool has_all;
};

static void add_name(struct buf *names, const char *name)
{
    buf_put(names, (const void *)&name, sizeof name);
}

static bool names_several_roles(const struct rule_word *role)
{
    return role->text[0] == '/' || role->text[0] == '+' || strcmp(role->text, "all") == 0;
}

static int add_mapped_roles(const struct console_login *step, const char *maps_text,
                            const char *name, const struct login_identity *identity,
                            struct candidates *out, struct err *err)
{
    struct user_map *maps = NULL;
    struct rule_word *roles = NULL;
    bool computes = compute_open(step->task);
    int rc = user_map_parse(maps_text, step->arena, &maps, err);
    if (!rc)
        rc = user_map_roles(maps, name, identity, step->arena, &roles, err);
    compute_close(step->task, computes);
    for (; roles; roles = roles->next)
        add_name(&out->names, roles->text);
    for (; maps; maps = maps->next)
        out->has_all |= strcmp(maps->name, name) == 0 && names_several_roles(maps->role);
    return rc;
}

/* Rules can read the name from different claims. The first name that is found goes into *person. */
static int find_candidates(const struct console_login *step, const struct catalog_view *view,
                           const struct rule *client, struct jsonb claims, const char **person,
                           struct candidates *out, struct err *err)
{
    for (const struct rule *rule = client; rule; rule = skip_to_client(rule->next)) {
        struct login_identity identity;
        const char *map = rule->options[RULE_OPTION_map];
        if (token_login_identity(rule, claims, step->arena, &identity, err))
            continue;
        *person = *person ? *person : identity.name;
        add_name(&out->names, identity.name);
        for (uint32_t i = 0; token_rule_delegates(rule) && i < identity.n_groups; i++)
            add_name(&out->names, identity.groups[i]);
        if (map && add_mapped_roles(step, login_maps(view->catalog), map, &identity, out, err))
            return err->code;
    }
    if (!*person)
        return explain_refusal("the ID token does not name the user", err);
    const struct cat_object *role;
    for (uint64_t at = 0; out->has_all && (role = catalog_view_next(view, CLASS_ROLE, &at));)
        add_name(&out->names, role->name);
    return 0;
}

static bool may_take(const struct console_login *step, const struct login *request,
                     const struct cat_object *role, struct jsonb claims)
{
    if (!role || !role->role->login)
        return false;
    struct login_facts facts = *request->facts;
    struct login login = {.facts = &facts, .role = role->name, .database = request->database};
    struct err ignored;
    bool may = !login_begin(step->task, step->node, &login, &ignored) && has_client(&login) &&
               !token_login_accept(step->task, step->node, &login, claims, &ignored);
    login_done(&login);
    return may;
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static int list_roles(const struct console_login *step, const struct rule *client,
                      const struct login *login, struct jsonb claims, struct console_choice *out,
                      struct err *err)
{
    struct catalog_view view = {.catalog = node_catalog_get(step->node->catalog, NULL)};
    struct candidates candidates = {0};
    int rc = find_candidates(step, &view, client, claims, &out->identity, &candidates, err);
    const char **names = (const char **)candidates.names.data;
    size_t count = candidates.names.len / sizeof *names;
    if (count)
        qsort((void *)names, count, sizeof *names, compare_names);
    out->roles = arena_array(step->arena, const char *, count + 1);
    for (size_t i = 0; i < count && !rc; i++) {
        if ((!i || strcmp(names[i], names[i - 1]) != 0) &&
            may_take(step, login, catalog_view_named(&view, CLASS_ROLE, 0, names[i]), claims))
            out->roles[out->role_count++] = arena_strdup(step->arena, names[i]);
        task_tick(step->task, 10000);
        rc = task_is_cancelled(step->task) ? task_cancel_error(step->task, err) : 0;
    }
    buf_done(&candidates.names);
    catalog_unref(view.catalog);
    return rc;
}

int console_login_redeem(const struct console_login *step, const char *code,
                         const struct login *login, struct console_choice *out, struct err *err)
{
    struct console_login redeemed = *step;
    struct console_choice choice = {0};
    const struct rule *client;
    struct jsonb claims;
    if (check_arguments(step, err) || find_client(step->node, step->arena, &client, err) ||
        request_id_token(&redeemed, client, code, err) ||
        verify_id_token(&redeemed, client, &claims, err) ||
        list_roles(step, client, login, claims, &choice, err))
        return err->code;
    if (!choice.role_count) {
        err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION,
                "\"%.200s\" has no role for database \"%.63s\"", choice.identity, login->database);
        return err_hint(err, "You are signed in at the identity provider. Ask your administrator "
                             "to map your name or one of your groups to a role, in the setting "
                             "login_maps.");
    }
    choice.id_token = redeemed.id_token;
    *out = choice;
    return 0;
}
