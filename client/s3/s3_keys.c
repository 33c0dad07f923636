/* s3_keys.c: chooses the source of credentials, and decides when to ask it again. */
#include "client/s3/s3_keys.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "client/s3/s3_issuer.h"

enum { RENEWAL_LEAD_S = 300, RENEWAL_RETRY_S = 30, VALUE_BYTES = 4096 };

enum source_kind {
    SOURCE_VARIABLES,
    SOURCE_FILE,
    SOURCE_WEB_IDENTITY,
    SOURCE_PROCESS,
    SOURCE_CONTAINER
};

struct source {
    enum source_kind kind;
    struct s3_credentials credentials; /* These are set for variables and files. */
    char token_path[VALUE_BYTES], role[VALUE_BYTES], session[VALUE_BYTES], command[VALUE_BYTES];
};

/* ---- the profile ---- */

struct profile {
    const char *name;
    char config_section[300];
    char credentials_path[PATH_MAX];
    struct buf credentials, config; /* A file that cannot be read counts as empty. */
};

static void find_file(const char *variable, const char *name, char path[PATH_MAX])
{
    const char *named = s3_issuer_variable(variable), *home = s3_issuer_variable("HOME");
    if (named)
        snprintf(path, PATH_MAX, "%s", named);
    else
        snprintf(path, PATH_MAX, "%s/.aws/%s", home ? home : "", name);
}

static void read_profile(struct profile *p)
{
    const char *name = s3_issuer_variable("AWS_PROFILE");
    char config_path[PATH_MAX];
    *p = (struct profile){.name = name ? name : "default"};
    snprintf(p->config_section, sizeof p->config_section, "profile %s", p->name);
    find_file("AWS_SHARED_CREDENTIALS_FILE", "credentials", p->credentials_path);
    find_file("AWS_CONFIG_FILE", "config", config_path);
    s3_issuer_read_file(p->credentials_path, &p->credentials);
    s3_issuer_read_file(config_path, &p->config);
    if (strcmp(p->name, "default") == 0 && !strstr(buf_text(&p->config), "[profile default]"))
        snprintf(p->config_section, sizeof p->config_section, "default");
}

static struct buf_reader read_all(const struct buf *text)
{
    return buf_reader_of(text->data, text->len);
}

/* Finds a setting in the variable, if one is given, or else in the profile. */
static bool find_setting(const struct profile *p, const char *variable, const char *name,
                         char out[VALUE_BYTES])
{
    const char *value = variable ? s3_issuer_variable(variable) : NULL;
    snprintf(out, VALUE_BYTES, "%s", value ? value : "");
    return value || s3_profile_value(read_all(&p->credentials), p->name, name, out, VALUE_BYTES) ||
           s3_profile_value(read_all(&p->config), p->config_section, name, out, VALUE_BYTES);
}

/* ---- the source ---- */

static int read_variables(const char *id, const char *secret, struct s3_credentials *out,
                          struct err *err)
{
    const char *token = s3_issuer_variable("AWS_SESSION_TOKEN");
    if (strlen(id) >= sizeof out->key_id || strlen(secret) >= sizeof out->secret ||
        (token && strlen(token) >= sizeof out->token)) {
        err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION,
                "the credentials for the object store are too long");
        return err_detail(err, "A key can have %zu bytes, and a session token %zu.",
                          sizeof out->secret - 1, sizeof out->token - 1);
    }
    snprintf(out->key_id, sizeof out->key_id, "%s", id);
    snprintf(out->secret, sizeof out->secret, "%s", secret);
    snprintf(out->token, sizeof out->token, "%s", token ? token : "");
    return 0;
}

/* Another source would act under another identity than the one that the profile asks for. */
static int check_supported(const struct profile *p, struct err *err)
{
    static const char *const names[] = {"role_arn", "sso_session", "sso_start_url"};
    char value[VALUE_BYTES];
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (!find_setting(p, NULL, names[i], value))
            continue;
        err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                "credentials from %s in the AWS profile \"%s\" are not supported", names[i],
                p->name);
        return err_hint(err, "Use a profile whose credential_process is \"aws configure "
                             "export-credentials --profile NAME\".");
    }
    return 0;
}

static int choose_source(const struct profile *p, struct source *out, struct err *err)
{
    bool has_identity =
        find_setting(p, "AWS_WEB_IDENTITY_TOKEN_FILE", "web_identity_token_file", out->token_path);

    /* The keys of a profile with a role only serve to assume that role. */
    if (!has_identity && find_setting(p, NULL, "role_arn", out->role))
        return check_supported(p, err);

    out->kind = SOURCE_FILE;
    if (s3_credentials_parse(read_all(&p->credentials), p->name, &out->credentials))
        return 0;

    if (has_identity) {
        out->kind = SOURCE_WEB_IDENTITY;
        if (!find_setting(p, "AWS_ROLE_SESSION_NAME", "role_session_name", out->session))
            snprintf(out->session, sizeof out->session, "cairn");
        if (find_setting(p, "AWS_ROLE_ARN", "role_arn", out->role))
            return 0;
        err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION,
                "a web identity token file is configured without a role");
        return err_hint(err, "Set AWS_ROLE_ARN.");
    }

    if (find_setting(p, NULL, "credential_process", out->command)) {
        out->kind = SOURCE_PROCESS;
        return 0;
    }
    if (check_supported(p, err))
        return err->code;
    if (s3_credentials_parse(read_all(&p->config), p->config_section, &out->credentials))
        return 0;
    out->kind = SOURCE_CONTAINER;
    if (s3_issuer_has_container())
        return 0;
    err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION, "no credentials for the object store");
    return err_hint(err,
                    "Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, put them into %s, or "
                    "configure a web identity, a credential_process or container credentials.",
                    p->credentials_path);
}

static int find_source(struct source *out, struct err *err)
{
    const char *id = s3_issuer_variable("AWS_ACCESS_KEY_ID");
    const char *secret = s3_issuer_variable("AWS_SECRET_ACCESS_KEY");
    *out = (struct source){.kind = SOURCE_VARIABLES};
    if (id && secret)
        return read_variables(id, secret, &out->credentials, err);
    struct profile profile;
    read_profile(&profile);
    int rc = choose_source(&profile, out, err);
    buf_done(&profile.credentials);
    buf_done(&profile.config);
    return rc;
}

static int ask_source(const struct s3_keys *keys, struct source *source, struct err *err)
{
    struct s3_web_identity identity = {.token_path = source->token_path,
                                       .role = source->role,
                                       .session = source->session,
                                       .store_endpoint = keys->endpoint,
                                       .region = keys->region};
    switch (source->kind) {
    case SOURCE_WEB_IDENTITY:
        return s3_issuer_ask_sts(&identity, &source->credentials, err);
    case SOURCE_PROCESS:
        return s3_issuer_run_process(source->command, &source->credentials, err);
    case SOURCE_CONTAINER:
        return s3_issuer_ask_container(&source->credentials, err);
    default:
        return 0;
    }
}

/* ---- renewal ---- */

/* Returns half of the time that the credentials have left, but between 1 and `max_s` seconds. */
static time_t halve_rest(const struct s3_keys *keys, time_t now_s, time_t max_s)
{
    time_t half_s = (keys->current.expires_at_s - now_s) / 2;
    return half_s < 1 ? 1 : half_s < max_s ? half_s : max_s;
}

static int renew(struct s3_keys *keys, time_t now_s, struct err *err)
{
    struct source source;
    if (find_source(&source, err) || ask_source(keys, &source, err))
        return err->code;
    time_t expires_at_s = source.credentials.expires_at_s;
    if (expires_at_s && expires_at_s <= now_s) {
        err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION,
                "the new credentials for the object store have already expired");
        return err_hint(err, "Check their source, and the clock of this machine.");
    }
    keys->current = source.credentials;
    keys->renew_at_s = expires_at_s - halve_rest(keys, now_s, RENEWAL_LEAD_S);
    return 0;
}

int s3_keys_init(struct s3_keys *keys, const char *endpoint, const char *region, bool is_quiet,
                 struct err *err)
{
    struct source source;
    if (find_source(&source, err))
        return err->code;
    *keys = (struct s3_keys){.endpoint = endpoint,
                             .region = region,
                             .is_quiet = is_quiet,
                             .is_fixed = source.kind == SOURCE_VARIABLES};
    return 0;
}

int s3_keys_prepare(struct s3_keys *keys, time_t now_s, struct err *err)
{
    struct err why;
    if (*keys->current.key_id && (!keys->current.expires_at_s || now_s < keys->renew_at_s))
        return 0;
    if (!renew(keys, now_s, &why))
        return 0;
    if (now_s >= keys->current.expires_at_s) {
        *err = why;
        return why.code;
    }
    keys->renew_at_s = now_s + halve_rest(keys, now_s, RENEWAL_RETRY_S);
    if (!keys->is_quiet)
        fprintf(stderr, "cairnctl: %s; the present credentials are still valid\n", why.message);
    return 0;
}

static bool is_same(const struct s3_credentials *a, const struct s3_credentials *b)
{
    return strcmp(a->key_id, b->key_id) == 0 && strcmp(a->secret, b->secret) == 0 &&
           strcmp(a->token, b->token) == 0;
}

bool s3_keys_replace(struct s3_keys *keys, time_t now_s)
{
    struct s3_credentials before = keys->current;
    struct err ignored;
    return !renew(keys, now_s, &ignored) && !is_same(&before, &keys->current);
}
