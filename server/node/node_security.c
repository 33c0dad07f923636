/* node_security.c: loads a node's credentials, obtains the cluster's certificate authority (CA),
 * and keeps both current. */
#include "server/node/node_security.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/os/ldap_client.h"
#include "base/rpc/rpc_guard.h"
#include "server/catalog/node_catalog.h"
#include "server/security/auth/oidc.h"
#include "server/security/login.h"

enum { LOOK_EVERY_S = 10, WAIT_MS_MIN = 10, WAIT_MS_MAX = 320, COMPLAIN_MS = 5000 };
enum { SECRET_BYTES_MIN = 32, SECRET_BYTES_MAX = 1024 };
#define MS UINT64_C(1000000)

struct node_security {
    struct login_node login;
    struct admission admission;
    struct rpc_guard guard;
    bool is_demo;
    bool has_bad_secret; /* The last attempt to read the join secret failed. */
    uint32_t seconds;
};

/* ---- token and secret files ---- */

/* Reads a file without its trailing white space. *out stays empty if the file is missing or too
 * large, or if it is a pipe, which cannot be read twice. */
static int read_secret_file(struct task *task, const char *path, struct buf *out, struct err *err)
{
    struct file_stat stat;
    enum fs_result result = FS_NOT_FOUND;
    int rc = fs_stat(task, path, &result, &stat, err);
    if (!rc && result == FS_OK && stat.size_bytes && stat.size_bytes <= SECRET_BYTES_MAX)
        rc = file_read_all(task, path, out, &result, err);
    while (out->len && strchr(" \t\r\n", out->data[out->len - 1]))
        out->len--;
    return rc;
}

/* After a failure, the node accepts no secret, so that deleting the file revokes it. */
static int load_join_secret(struct task *task, struct node *node, struct err *err)
{
    struct admission *a = &node->security->admission;
    struct buf secret = {0};
    int rc = read_secret_file(task, node->config.join_secret_file, &secret, err);
    if (!rc && secret.len < SECRET_BYTES_MIN) {
        rc = err_set(err, ERR_CONFIG_FILE_ERROR,
                     "the join secret \"%.200s\" must be a file of %d to %d bytes",
                     node->config.join_secret_file, SECRET_BYTES_MIN, SECRET_BYTES_MAX);
        err_hint(err, "Create it with \"openssl rand -hex 32\", and copy it to all nodes.");
    }
    if (!rc)
        token_from_secret(&secret, &a->token);
    credentials_set_secret(a->credentials, rc ? NULL : &a->token);
    buf_done(&secret);
    return rc;
}

static void reload_join_secret(struct task *task, struct node *node)
{
    struct err err;
    bool is_bad = node->config.join_secret_file && load_join_secret(task, node, &err);
    if (is_bad && !node->security->has_bad_secret && !task_is_cancelled(task))
        node->config.tell(node->config.arg, err.message);
    node->security->has_bad_secret = is_bad;
}

/* The previous token stays in use while the file has no valid one, as it is being rewritten. */
static void reload_token(struct task *task, struct node *node)
{
    struct admission *a = &node->security->admission;
    struct buf text = {0};
    struct err err;
    if (node->config.token_file && !read_secret_file(task, node->config.token_file, &text, &err) &&
        token_parse(buf_text(&text), &a->token))
        credentials_set_token(a->credentials, &a->token);
    buf_done(&text);
}

/* ---- opening ---- */

static int find_in_store(struct task *task, const struct node *node, const char *name, bool *found,
                         struct err *err)
{
    char path[256];
    struct file_stat stat;
    enum fs_result result = FS_NOT_FOUND;
    store_dir_path(node->dir, name, path, sizeof path);
    int rc = fs_stat(task, path, &result, &stat, err);
    *found = result == FS_OK;
    return rc;
}

/* Refuses --insecure for a store that belongs to a secure cluster. Demo stores are exempt, because
 * their nodes are restarted by hand and older instructions for that use --insecure. */
static int check_may_be_insecure(struct task *task, const struct node *node, struct err *err)
{
    bool was_secure, is_demo;
    if (find_in_store(task, node, "certs", &was_secure, err) ||
        find_in_store(task, node, "certs/demo", &is_demo, err))
        return err->code;
    if (!was_secure || is_demo)
        return 0;
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "store \"%s\" belongs to a secure cluster and cannot be started with --insecure",
            node->config.store);
    return err_hint(err, "Start without --insecure. The operating system user who runs the node "
                         "can always connect through the Unix socket.");
}

static int mark_demo(struct task *task, const struct node *node, struct err *err)
{
    static const char text[] =
        "Nodes run by the same operating system user can join with --insecure.\n";
    char path[256];
    enum fs_result result;
    store_dir_path(node->dir, "certs", path, sizeof path);
    int rc = fs_mkdir(task, path, &result, err);
    store_dir_path(node->dir, "certs/demo", path, sizeof path);
    return rc ? rc : file_replace(task, path, text, sizeof text - 1, err);
}

static void add_host(struct buf *hosts, const char *address)
{
    char host[STORE_ADDRESS_MAX], word[STORE_ADDRESS_MAX + 2];
    uint16_t port;
    /* Ignored here. A malformed address is reported when the node tries to listen on it. */
    struct err malformed;
    if (!address || join_address_split(address, host, sizeof host, &port, &malformed))
        return;
    snprintf(word, sizeof word, ",%s,", host);
    if (!strstr(",0.0.0.0,::,localhost,127.0.0.1,::1,", word) && !strstr(buf_text(hosts), word))
        buf_put_text(hosts, word + 1);
}

static int open_credentials(struct task *task, struct node *node, struct err *err)
{
    const struct node_config *config = &node->config;
    const struct store_identity *id = &node->dir->identity;
    struct buf hosts = {0};
    buf_printf(&hosts, ",%s,", config->names ? config->names : "");
    add_host(&hosts, config->advertised_sql);
    add_host(&hosts, config->advertised_http);
    add_host(&hosts, config->advertised_rpc);
    add_host(&hosts, config->sql);
    add_host(&hosts, config->http);
    add_host(&hosts, config->rpc);
    add_host(&hosts, id->complete ? id->nodes[id->node_id - 1].rpc : NULL);
    struct credentials_config wanted = {.local = config->local,
                                        .store = config->store,
                                        .certs = config->certs,
                                        .hosts = buf_text(&hosts),
                                        .token = config->token,
                                        .is_forming = !id->complete,
                                        .is_demo = config->is_demo};
    int rc = credentials_open(task, &wanted, &node->security->login.credentials, err);
    buf_done(&hosts);
    return rc;
}

/* Lists the nodes to ask for the CA. These are the members of this node's cluster or, if it has
 * none yet, the nodes in its join list. */
static int list_others(const struct node *node, struct admission *a, struct err *err)
{
    const struct store_identity *id = &node->dir->identity;
    const char *own = id->complete ? id->nodes[id->node_id - 1].rpc : node->config.advertised_rpc;
    struct buf text = {0};
    for (uint32_t n = 0; id->complete && (n = node_set_next(store_identity_known(id), n));)
        if (n == id->node_id || strcmp(id->nodes[n - 1].rpc, own) != 0)
            buf_printf(&text, "%s%s", text.len ? "," : "", id->nodes[n - 1].rpc);
    if (!text.len)
        buf_put_text(&text, node->config.join && *node->config.join ? node->config.join : own);
    int rc = join_list_parse(buf_text(&text), &a->list, err);
    buf_done(&text);
    a->self = rc ? -1 : join_list_find(&a->list, own);
    return rc;
}

int security_open(struct task *task, struct node *node, struct err *err)
{
    const struct node_config *config = &node->config;
    if (config->recover)
        return 0; /* A node in quorum recovery accepts no connections. */
    if (!config->is_secure && !config->token && !config->certs && !config->join_secret_file)
        return config->local ? check_may_be_insecure(task, node, err) : 0;
    struct node_security *s = node->security = mem_zalloc(1, sizeof *s);
    int rc = find_in_store(task, node, "certs/demo", &s->is_demo, err);
    if (!rc && config->is_demo && !s->is_demo)
        rc = mark_demo(task, node, err);
    if (rc || open_credentials(task, node, err) || list_others(node, &s->admission, err))
        return err->code;
    uint64_t seed;
    env_random(task->env, &seed, sizeof seed);
    env_random(task->env, &s->admission.nonce, sizeof s->admission.nonce);
    s->is_demo |= config->is_demo;
    s->admission.credentials = s->login.credentials;
    s->login.local = config->local;
    s->login.admission = &s->admission;
    s->login.guesses = login_throttle_create(seed);
    s->login.oidc = oidc_create(task, OIDC_TIMES_DEFAULT);
    s->login.ldap = ldap_client_create();
    mutex_init(&s->login.hashing);
    mutex_init(&s->login.signing);
    node->sql.login = config->is_secure ? &s->login : NULL;
    node->sql.is_half_secured = !config->is_secure;
    if (config->join_secret_file)
        return load_join_secret(task, node, err);
    if (config->token)
        s->admission.token = *config->token;
    else
        token_make_first(&s->admission.token);
    if (!tls_has_certificate(credentials_tls(s->login.credentials)))
        credentials_set_token(s->login.credentials, &s->admission.token);
    return 0;
}

static bool is_revoked(void *admission, const char *serial)
{
    return credentials_is_revoked(((struct admission *)admission)->credentials, serial);
}

void security_guard(struct node *node)
{
    struct node_security *s = node->security;
    if (!s)
        return;
    s->guard = (struct rpc_guard){.tls = credentials_tls(s->login.credentials),
                                  .plain = !node->config.is_secure ? RPC_PLAIN_ANYBODY
                                           : s->is_demo            ? RPC_PLAIN_OWN_USER
                                                                   : RPC_PLAIN_NOBODY,
                                  .local = node->config.local,
                                  .addresses = node->config.join,
                                  .admit = join_auth_answer,
                                  .is_revoked = is_revoked,
                                  .arg = &s->admission,
                                  .for_gone = {STORE_METHOD_LIVENESS, STORE_METHOD_PLACEMENT}};
    rpc_guard_set(node->rpc, &s->guard);
    revocation_serve(node->rpc, &node->sql);
}

/* ---- obtaining the CA ---- */

static bool is_admitted(const struct node_security *s)
{
    return tls_has_certificate(s->guard.tls);
}

static int ask_once(struct task *task, struct node *node, struct err *err)
{
    struct node_security *s = node->security;
    char text[300];
    reload_token(task, node);
    reload_join_secret(task, node);
    if (join_auth_ask(task, &s->admission, err))
        return err->code;
    if (!is_admitted(s))
        return 0;
    snprintf(
        text, sizeof text,
        "%s the cluster's certificate authority; clients verify the server with %s/certs/ca.crt",
        s->admission.made_authority ? "created" : "received", node->config.store);
    node->config.tell(node->config.arg, text);
    return 0;
}

/* Prints the join token that this node generated, for use in starting the other nodes of a new
 * cluster. Fails if the other nodes already form a cluster, because that cluster would not accept
 * the token. */
static int offer_token(struct node *node, bool is_first_round, struct err *err)
{
    const struct admission *a = &node->security->admission;
    char word[TOKEN_TEXT_BYTES], text[200];
    if (a->met_cluster) {
        err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION,
                "joining a secure cluster needs a token");
        return err_hint(err, "Create one with \"cairnctl token new\" on any node of the cluster, "
                             "and specify it with --token or --token-file.");
    }
    if (!is_first_round)
        return 0;
    token_format(&a->token, word);
    snprintf(text, sizeof text,
             "start the other nodes like this one, with their own addresses and:  --token %s",
             word);
    node->config.tell(node->config.arg, text);
    return 0;
}

static void log_waiting_reasons(const struct node *node)
{
    const struct admission *a = &node->security->admission;
    for (uint32_t i = 0; i < a->list.count; i++)
        if (a->why[i][0])
            log_event(node->sql.log, LOG_WARN, "bootstrap_waits",
                      LOG_TEXT("for", a->list.addresses[i]), LOG_TEXT("reason", a->why[i]));
}

int security_admit(struct task *task, struct node *node, struct err *err)
{
    struct node_security *s = node->security;
    uint64_t wait_ms = WAIT_MS_MIN, complain_at = env_mono_ns(task->env) + COMPLAIN_MS * MS;
    for (bool first = true; node->sql.login && !is_admitted(s); first = false) {
        if (ask_once(task, node, err))
            return err->code;
        if (is_admitted(s))
            break;
        bool has_token = node->config.token || node->config.join_secret_file;
        if ((!has_token && offer_token(node, first, err)) || task_sleep(task, wait_ms * MS, err))
            return err->code;
        wait_ms = wait_ms * 3 / 2 < WAIT_MS_MAX ? wait_ms * 3 / 2 : WAIT_MS_MAX;
        if (env_mono_ns(task->env) < complain_at)
            continue;
        complain_at += COMPLAIN_MS * MS;
        log_waiting_reasons(node);
    }
    return 0;
}

int security_name(struct task *task, struct node *node, struct err *err)
{
    char uri[RPC_URI_BYTES];
    if (!node->security)
        return 0;
    const struct store_identity *id = &node->dir->identity;
    rpc_guard_uri(id->cluster_id, id->node_id, store_identity_generation(id), uri);
    return credentials_name(task, node->security->login.credentials, uri, err);
}

/* ---- periodic work ---- */

static void follow_revoked(struct task *task, struct node *node)
{
    struct err err;
    bool changed;
    struct catalog *catalog = node_catalog_get(node->sql.catalog, NULL);
    if (credentials_revoke(task, node->security->login.credentials, login_revoked(catalog),
                           &changed, &err))
        log_event(node->sql.log, LOG_ERROR, "revocation_not_kept", LOG_ERR(&err));
    catalog_unref(catalog);
    if (changed)
        rpc_guard_close_revoked(task, node->rpc);
}

void security_tick(struct task *task, struct node *node, bool now)
{
    struct node_security *s = node->security;
    struct err err;
    if (!s)
        return;
    if (is_admitted(s) && atomic_load(&node->sql.accepting))
        follow_revoked(task, node);
    if (!is_admitted(s) && ask_once(task, node, &err) && !task_is_cancelled(task))
        log_event(node->sql.log, LOG_ERROR, "admission_failed", LOG_ERR(&err));
    if (++s->seconds % LOOK_EVERY_S != 0 && !now)
        return;
    credentials_refresh(task, s->login.credentials);
    reload_join_secret(task, node);
    if (!is_admitted(s))
        log_waiting_reasons(node);
}

void security_close(struct task *task, struct node *node)
{
    struct node_security *s = node->security;
    if (!s)
        return;
    if (s->login.oidc)
        oidc_destroy(task, s->login.oidc);
    if (s->login.guesses)
        login_throttle_destroy(s->login.guesses);
    if (s->login.ldap)
        ldap_client_unref(s->login.ldap);
    if (s->login.credentials)
        credentials_close(s->login.credentials);
    node->sql.login = NULL;
    node->security = NULL;
    free(s);
}
