/* login.c: applies the authentication rules to a connection, and checks and stores passwords. */
#include "server/security/login.h"

#include <stdio.h>
#include <string.h>

#include "planner/catalog/cluster_setting.h"
#include "planner/catalog/role.h"
#include "server/catalog/node_catalog.h"
#include "storage/tablet/store.h"

void login_facts_collect(const struct sql_node *node, const struct sock *sock,
                         struct login_facts *out)
{
    const char *peer = sock_peer(sock), *colon = strrchr(peer, ':');
    *out = (struct login_facts){
        .is_local = strcmp(peer, LOCAL_PEER) == 0, .has_tls = tls_is_on(sock), .method = "none"};
    int brackets = colon && peer[0] == '[';
    snprintf(out->host, sizeof out->host, "%.*s",
             colon ? (int)(colon - peer) - 2 * brackets : (int)strlen(peer), peer + brackets);
    rule_address_parse(out->host, out->address);
    node->login->local->peer(tls_underlying_sock(sock), &out->peer);
    if (out->has_tls)
        tls_describe(sock, &out->tls);
}

/* ---- finding the rule ---- */

const char *login_rules(const struct catalog *catalog)
{
    const char *text = cluster_setting(catalog, "login_rules");
    return text ? text : RULES_DEFAULT;
}

const char *login_revoked(const struct catalog *catalog)
{
    const char *text = cluster_setting(catalog, "revoked_certificates");
    return text ? text : "";
}

struct membership {
    const struct catalog_view *view;
    const struct cat_object *role;
};

/* Returns true if the role is a member of the role named `of`. A superuser is not implicitly a
 * member, because otherwise every rule for a group would also match superusers. */
static bool is_member(const void *arg, const char *of)
{
    const struct membership *m = arg;
    const struct cat_object *group = catalog_view_named(m->view, CLASS_ROLE, 0, of);
    group = group ? group : role_predefined_named(of);
    return m->role && group && role_reaches(m->view, m->role->oid, group->oid, ROLE_ANY_CHAIN);
}

static int find_rule(const struct catalog_view *view, const char *text, const struct login *login,
                     struct rule *out, struct err *err)
{
    const struct login_facts *f = login->facts;
    struct membership membership = {view, catalog_view_named(view, CLASS_ROLE, 0, login->role)};
    struct rule_client client = {.role = login->role,
                                 .database = login->database,
                                 .is_local = f->is_local,
                                 .is_here = f->peer.is_here,
                                 .has_tls = f->has_tls,
                                 .is_member = is_member,
                                 .arg = &membership};
    struct arena arena;
    struct rule *rules = NULL;
    memcpy(client.address, f->address, sizeof client.address);
    arena_init(&arena, NULL);
    int rc = hba_parse(text, &arena, &rules, err);
    const struct rule *rule = hba_match(rules, &client);
    if (rule)
        *out = (struct rule){.method = rule->method, .cert = rule->cert};
    else if (!rc)
        rc = err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION, "no pg_hba.conf entry");
    if (rule && rule->method == RULE_REJECT)
        rc =
            err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION, "pg_hba.conf rejects connection");
    arena_done(&arena);
    if (rc != ERR_INVALID_AUTHORIZATION_SPECIFICATION)
        return rc;
    size_t len = strlen(err->message);
    snprintf(err->message + len, sizeof err->message - len,
             " for host \"%s\", user \"%.63s\", database \"%.63s\", %s", f->host, login->role,
             login->database, f->has_tls ? "SSL encryption" : "no encryption");
    return rc;
}

static bool is_exempt_from_rules(const struct login_facts *f)
{
    return f->is_local && f->peer.is_own_user;
}

/* ---- applying the rule's method ---- */

/* Checks the client certificate that a rule requires. A node's certificate never authenticates a
 * role, whatever name it has. */
static int check_certificate(const struct login *login, enum rule_cert wanted, struct err *err)
{
    const struct tls_connection_info *tls = &login->facts->tls;
    if (wanted && !tls->has_peer)
        return err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION,
                       "connection requires a valid client certificate");
    if (wanted == RULE_CERT_OF_ROLE && (tls->peer_uri[0] || strcmp(tls->peer_name, login->role)))
        return err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION,
                       "certificate authentication failed for user \"%.63s\"", login->role);
    return 0;
}

static bool has_same_name(struct task *task, const struct sql_node *node, const struct login *login)
{
    char name[64];
    if (!login->facts->peer.has_user)
        return false;
    node->login->local->user_name(task, login->facts->peer.user, name, sizeof name);
    return strcmp(name, login->role) == 0;
}

/* Loads the role's SCRAM verifier into `login`, or a mock verifier if there is none. Returns true
 * if the role has a password, even an expired or unusable one. */
static bool find_verifier(const struct sql_node *node, const struct catalog_view *view,
                          struct login *login)
{
    const struct cat_object *obj = catalog_view_named(view, CLASS_ROLE, 0, login->role);
    const struct cat_role *role = obj ? obj->role : NULL;
    scram_verifier_mock(store_cluster_id(node->store), login->role, &login->verifier);
    if (!role || !role->password)
        return false;
    int64_t now = (int64_t)(env_wall_us(node->env) - SQL_EPOCH_US);
    if (scram_verifier_parse(role->password, &login->verifier))
        login->verifier.is_real = !role->expires || now <= role->valid_until;
    scram_verifier_parse_former(role->former_keys, &login->verifier);
    login->password_changes = role->password_changes;
    return true;
}

/* Applies the authentication method of the matching rule. Under peer-or-scram over TCP, even the
 * node's own system user must give the password if the role has one. A client that insists on SCRAM
 * must get it, and a wrong password in a connection string must not appear to work. */
static void set_method(struct task *task, const struct sql_node *node, struct login *login,
                       enum rule_method method)
{
    struct login_facts *f = login->facts;
    f->method = rule_method_name(method);
    snprintf(f->identity, sizeof f->identity, "%s",
             method == RULE_SCRAM  ? login->role
             : method == RULE_CERT ? f->tls.peer_dn
                                   : "");
    if (method == RULE_PEER && f->peer.has_user)
        node->login->local->user_name(task, f->peer.user, f->identity, sizeof f->identity);
}

static int apply_rule(struct task *task, struct sql_node *node, const struct rule *rule,
                      bool has_password, struct login *login, struct err *err)
{
    struct login_facts *f = login->facts;
    enum rule_method method = rule->method;
    if (method == RULE_PEER_OR_SCRAM) {
        bool is_known =
            f->is_local ? has_same_name(task, node, login) : f->peer.is_own_user && !has_password;
        method = is_known ? RULE_PEER : RULE_SCRAM;
    }
    set_method(task, node, login, method);
    login->wants_password = method == RULE_SCRAM;
    if (rule->method == RULE_PEER && !f->peer.is_own_user && !has_same_name(task, node, login))
        return err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION,
                       "Peer authentication failed for user \"%.63s\"", login->role);
    return check_certificate(login, rule->cert, err);
}

static int authenticate(struct task *task, struct sql_node *node, const struct catalog_view *view,
                        const char *rules, struct login *login, struct err *err)
{
    struct rule rule = {0};
    login->wants_password = false;
    if (is_exempt_from_rules(login->facts)) {
        set_method(task, node, login, RULE_PEER);
        return 0;
    }
    if (cert_serials_have(login_revoked(view->catalog), login->facts->tls.serial))
        return err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION, "certificate %s is revoked",
                       login->facts->tls.serial);
    bool has_password = find_verifier(node, view, login);
    int rc = find_rule(view, rules, login, &rule, err);
    return rc ? rc : apply_rule(task, node, &rule, has_password, login, err);
}

int login_begin(struct task *task, struct sql_node *node, struct login *login, struct err *err)
{
    uint64_t number;
    struct catalog_view view = {.catalog = node_catalog_get(node->catalog, &number)};
    int rc = authenticate(task, node, &view, login_rules(view.catalog), login, err);
    catalog_unref(view.catalog);
    return rc;
}

int login_check_rules(struct session *s, const char *text, struct err *err)
{
    struct arena arena;
    struct rule *rules;
    arena_init(&arena, NULL);
    int rc = hba_parse(text, &arena, &rules, err);
    arena_done(&arena);
    if (rc || !s->login)
        return rc;
    struct login_facts facts = *s->login;
    struct login login = {.facts = &facts, .role = s->session_role, .database = s->database};
    if (!authenticate(s->task, s->node, &s->view, text, &login, err) &&
        (!login.wants_password || login.verifier.is_real))
        return 0;
    err_set(err, ERR_INVALID_PARAMETER_VALUE,
            "these login rules would lock out the current session");
    return err_hint(err, "If that is intended, set the rules through a node's Unix socket.");
}

int login_check_restored_rules(struct session *s, const char *text, struct err *err)
{
    int rc = login_check_rules(s, text, err);
    if (rc || !s->login || strcmp(s->login->method, rule_method_name(RULE_SCRAM)) == 0)
        return rc;
    struct login_facts facts = *s->login;
    struct login login = {.facts = &facts, .role = s->session_role, .database = s->database};
    /* A restored password can be needed under the present rules too. */
    if (authenticate(s->task, s->node, &s->view, login_rules(s->view.catalog), &login, err) ||
        login.wants_password)
        return 0;
    rc = authenticate(s->task, s->node, &s->view, text, &login, err);
    if (rc || !login.wants_password)
        return rc;
    return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                   "these login rules ask for a password, which the current session has not given");
}

/* ---- the result ---- */

static uint64_t key_of(const struct sql_node *node, const struct login *login)
{
    return login_throttle_key(node->login->guesses, login->role, login->facts->address);
}

static int wait_turn(struct task *task, const struct login *login, mono_ns turn, struct err *err)
{
    if (turn == TASK_FOREVER)
        return err_set(
            err, ERR_INVALID_AUTHORIZATION_SPECIFICATION,
            "too many failed logins for user \"%.63s\" from this address; try again later",
            login->role);
    return turn > env_mono_ns(task->env) ? task_sleep_until(task, turn, err) : 0;
}

static int refuse_password(const struct login *login, struct err *err)
{
    return err_set(err, ERR_INVALID_PASSWORD, "password authentication failed for user \"%.63s\"",
                   login->role);
}

int login_conclude(struct task *task, struct sql_node *node, const struct login *login,
                   enum scram_match match, struct err *err)
{
    struct guesses *guesses = node->login->guesses;
    uint64_t key = key_of(node, login);
    mono_ns now = env_mono_ns(node->env);
    mono_ns turn = match == SCRAM_FORMER
                       ? login_throttle_peek(guesses, key, now)
                       : login_throttle_record(guesses, key, match == SCRAM_RIGHT, now);
    int rc = wait_turn(task, login, turn, err);
    return rc || match == SCRAM_RIGHT ? rc : refuse_password(login, err);
}

/* ---- passwords ---- */

struct verifier_job {
    const char *password;
    uint8_t salt[SCRAM_SALT_BYTES];
    struct scram_verifier verifier;
    enum scram_match match;
};

static void make_verifier(struct task *task, void *arg)
{
    struct verifier_job *job = arg;
    scram_verifier_make(job->password, job->salt, &job->verifier);
}

static void try_verifier(struct task *task, void *arg)
{
    struct verifier_job *job = arg;
    job->match = scram_verifier_match(&job->verifier, job->password);
}

int login_try_password(struct task *task, struct sql_node *node, struct login *login,
                       const char *password, struct err *err)
{
    struct login_node *n = node->login;
    struct verifier_job job = {.password = password, .verifier = login->verifier};
    uint64_t key = key_of(node, login);
    if (mutex_lock(task, &n->hashing, err))
        return err->code;
    bool has_room = login_throttle_peek(n->guesses, key, env_mono_ns(node->env)) != TASK_FOREVER;
    if (password && has_room)
        job_run(task, try_verifier, &job);
    mutex_unlock(task, &n->hashing);
    return has_room ? login_conclude(task, node, login, job.match, err)
                    : wait_turn(task, login, TASK_FOREVER, err);
}

/* Returns true if `text` is empty or is a verifier of the empty password. A verifier with so many
 * iterations that checking it would tie up a worker thread is not checked. */
static bool is_empty_password(struct task *task, const char *text)
{
    struct verifier_job job = {.password = ""};
    if (scram_verifier_parse(text, &job.verifier))
        job_run(task, try_verifier, &job);
    return !*text || job.match == SCRAM_RIGHT;
}

static bool is_md5(const char *text)
{
    return strlen(text) == 35 && strncmp(text, "md5", 3) == 0 &&
           strspn(text + 3, "0123456789abcdef") == 32;
}

/* An MD5 hash from a dump is stored although it cannot be used to log in, so that the restore
 * continues and the next dump still has it. */
static int encode_password(struct task *task, struct session *s, const char *text,
                           const struct scram_verifier *old, struct arena *arena, const char **out,
                           struct err *err)
{
    struct verifier_job job = {.password = text};
    *out = NULL;
    if (is_empty_password(task, text)) {
        session_notice(s, "NOTICE", ERR_OK,
                       "empty string is not a valid password, clearing password");
        return 0;
    }
    if (is_md5(text))
        session_notice(
            s, "WARNING", ERR_OK,
            "an MD5 password hash cannot be used to log in: set the role's password again");
    if (is_md5(text) || scram_verifier_parse(text, &job.verifier)) {
        *out = arena_strdup(arena, text);
        return 0;
    }
    if (strlen(text) > SCRAM_MESSAGE_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "password is longer than %d bytes",
                       SCRAM_MESSAGE_MAX);
    struct buf stored = {0};
    if (old->salt_len == sizeof job.salt)
        memcpy(job.salt, old->salt, sizeof job.salt);
    else
        env_random(task->env, job.salt, sizeof job.salt);
    job_run(task, make_verifier, &job);
    scram_verifier_format(&job.verifier, &stored);
    *out = arena_strdup(arena, buf_text(&stored));
    buf_done(&stored);
    return 0;
}

int login_set_password(struct task *task, struct session *s, struct cat_object *role,
                       const char *text, struct err *err)
{
    struct cat_role *r = role->role;
    struct scram_verifier old = {0}, next;
    struct buf former = {0};
    bool has_old = r->password && s->node->store &&
                   store_level(s->node->store) >= FORMER_PASSWORD_LEVEL &&
                   scram_verifier_parse(r->password, &old);
    scram_verifier_parse_former(r->former_keys, &old);
    if (encode_password(task, s, text, &old, role->arena, &r->password, err))
        return err->code;
    if (has_old && r->password && scram_verifier_parse(r->password, &next))
        scram_verifier_format_former(&old, &next, &former);
    r->former_keys = former.len ? arena_strdup(role->arena, buf_text(&former)) : NULL;
    r->password_changes += has_old;
    buf_done(&former);
    return 0;
}
