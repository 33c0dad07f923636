/* login.c: applies the authentication rules to a connection, and checks and stores passwords. */
#include "server/security/login.h"

#include <stdio.h>
#include <string.h>

#include "base/hash.h"
#include "base/runtime/compute.h"
#include "planner/catalog/cluster_setting.h"
#include "planner/catalog/role.h"
#include "server/catalog/node_catalog.h"
#include "server/security/ldap_login.h"
#include "server/security/rule_warning.h"
#include "storage/kv_cluster_version.h"
#include "storage/tablet/store.h"

enum { ROLE_NAME_BYTES_MAX = 63 };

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

const char *login_maps(const struct catalog *catalog)
{
    const char *text = cluster_setting(catalog, "login_maps");
    return text ? text : "";
}

const char *login_revoked(const struct catalog *catalog)
{
    const char *text = cluster_setting(catalog, "revoked_certificates");
    return text ? text : "";
}

/* The catalog, the rules and the maps under which a login is judged. */
struct policy {
    const struct catalog_view *view;
    const char *rules, *maps;
};

static struct policy policy_of(const struct catalog_view *view)
{
    return (struct policy){view, login_rules(view->catalog), login_maps(view->catalog)};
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

static const struct rule *match_rule(const struct catalog_view *view, const struct rule *rules,
                                     const struct login *login, const char *role)
{
    const struct login_facts *f = login->facts;
    struct membership membership = {view, catalog_view_named(view, CLASS_ROLE, 0, role)};
    struct rule_client client = {.role = role,
                                 .database = login->database,
                                 .is_local = f->is_local,
                                 .is_here = f->peer.is_here,
                                 .has_tls = f->has_tls,
                                 .is_member = is_member,
                                 .arg = &membership};
    memcpy(client.address, f->address, sizeof client.address);
    return hba_match(rules, &client);
}

bool login_is_member(const struct catalog_view *view, const char *member, const char *of)
{
    struct membership membership = {view, catalog_view_named(view, CLASS_ROLE, 0, member)};
    return is_member(&membership, of);
}

/* An LDAP password does not say whose it is, so the user name carries both the person and the role.
 * The name of an existing role is never split. */
static const struct rule *choose_rule(const struct catalog_view *view, const struct rule *rules,
                                      struct login *login)
{
    const char *slash = strchr(login->role, '/');
    const struct rule *rule = slash && !catalog_view_named(view, CLASS_ROLE, 0, login->role)
                                  ? match_rule(view, rules, login, slash + 1)
                                  : NULL;
    if (!rule || rule->method != RULE_LDAP || !rule->options[RULE_OPTION_map])
        return match_rule(view, rules, login, login->role);
    login->person = arena_strndup(&login->arena, login->role, (size_t)(slash - login->role));
    login->role = slash + 1;
    return rule;
}

/* Copies only what the method needs, because clients that have not logged in hold this memory. */
static void keep_rule(struct login *login, const struct rule *rule, const char *maps)
{
    struct rule *kept = arena_new(&login->arena, struct rule);
    *kept = (struct rule){.line = rule->line, .method = rule->method, .cert = rule->cert};
    login->policy = rule->method;
    if (rule->options[RULE_OPTION_map])
        login->policy = hash_bytes(maps, strlen(maps), login->policy);
    for (uint32_t i = 0; i < RULE_OPTION_COUNT; i++) {
        const char *value = rule->options[i];
        if (!value)
            continue;
        kept->options[i] = arena_strdup(&login->arena, value);
        login->policy = hash_bytes(value, strlen(value), hash_u64(i, login->policy));
    }
    login->rule = kept;
}

static int refuse_client(const struct login *login, const char *reason, struct err *err)
{
    const struct login_facts *f = login->facts;
    return err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION,
                   "%s for host \"%s\", user \"%.63s\", database \"%.63s\", %s", reason, f->host,
                   login->role, login->database, f->has_tls ? "SSL encryption" : "no encryption");
}

static int find_rule(const struct policy *policy, struct login *login, struct err *err)
{
    struct arena arena;
    struct rule *rules = NULL;
    arena_init(&arena, NULL);
    int rc = hba_parse(policy->rules, &arena, &rules, err);
    const struct rule *rule = choose_rule(policy->view, rules, login);
    if (rule && rule->method != RULE_REJECT)
        keep_rule(login, rule, policy->maps);
    else if (!rc)
        rc = refuse_client(login, rule ? "pg_hba.conf rejects connection" : "no pg_hba.conf entry",
                           err);
    arena_done(&arena);
    return rc;
}

static bool is_exempt_from_rules(const struct login_facts *f)
{
    return f->is_local && f->peer.is_own_user;
}

/* ---- user name maps ---- */

/* Sets *is_allowed if the identity may log in as the role, by the rule's map or else by name. */
static int apply_map(struct task *task, const struct policy *policy, const struct login *login,
                     const struct login_identity *identity, bool *is_allowed, struct err *err)
{
    const char *name = login->rule->options[RULE_OPTION_map];
    bool is_valid = *identity->name && strlen(login->role) <= ROLE_NAME_BYTES_MAX;
    *is_allowed = is_valid && !name && strcmp(identity->name, login->role) == 0;
    if (!is_valid || !name)
        return 0;
    struct membership membership = {policy->view,
                                    catalog_view_named(policy->view, CLASS_ROLE, 0, login->role)};
    struct rule_client client = {.role = login->role, .is_member = is_member, .arg = &membership};
    struct user_map *maps;
    struct arena arena;
    arena_init(&arena, NULL);
    bool computes = compute_open(task);
    int rc = user_map_parse(policy->maps, &arena, &maps, err);
    if (!rc)
        rc = user_map_match(maps, name, identity, &client, is_allowed, err);
    compute_close(task, computes);
    arena_done(&arena);
    return rc;
}

int login_accept_identity(struct task *task, struct sql_node *node, struct login *login,
                          const struct login_identity *identity, struct err *err)
{
    struct login_facts *f = login->facts;
    const char *shown = identity->full_name ? identity->full_name : identity->name;
    if (strlen(shown) >= sizeof f->identity)
        return err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION,
                       "the authenticated name is longer than %zu bytes", sizeof f->identity - 1);
    snprintf(f->identity, sizeof f->identity, "%s", shown);
    f->is_mapped = true;
    struct catalog_view view = {.catalog = node_catalog_get(node->catalog, NULL)};
    struct policy policy = policy_of(&view);
    bool is_allowed;
    int rc = apply_map(task, &policy, login, identity, &is_allowed, err);
    catalog_unref(view.catalog);
    if (rc || is_allowed)
        return rc;
    const char *map = login->rule->options[RULE_OPTION_map];
    if (map)
        return err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION,
                       "no match in usermap \"%.63s\" for user \"%.63s\" authenticated as \"%s\"",
                       map, login->role, f->identity);
    return err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION,
                   "provided user name (%.63s) and authenticated user name (%s) do not match",
                   login->role, f->identity);
}

/* ---- applying the rule's method ---- */

/* Checks the client certificate that a rule requires. A node's certificate never authenticates a
 * role, whatever name it has. Neither does a DN that may have been truncated. */
static int check_certificate(struct task *task, const struct policy *policy,
                             const struct login *login, struct err *err)
{
    const struct tls_connection_info *tls = &login->facts->tls;
    const struct rule *rule = login->rule;
    if (rule->cert && !tls->has_peer)
        return err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION,
                       "connection requires a valid client certificate");
    if (rule->cert != RULE_CERT_OF_ROLE)
        return 0;
    const char *field = rule->options[RULE_OPTION_clientname];
    bool is_dn = field && strcmp(field, "DN") == 0;
    struct login_identity identity = {.name = is_dn ? tls->peer_dn : tls->peer_name};
    bool is_usable = !tls->peer_uri[0] && strlen(identity.name) < sizeof tls->peer_dn - 1;
    bool is_allowed = rule->method == RULE_LDAP && strcmp(identity.name, login->person) == 0;
    if (!is_allowed && apply_map(task, policy, login, &identity, &is_allowed, err))
        return err->code;
    return is_usable && is_allowed
               ? 0
               : err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION,
                         "certificate authentication failed for user \"%.63s\"", login->role);
}

/* With a map, the node's own system user has no special rights. */
static int check_peer(struct task *task, const struct policy *policy, const struct login *login,
                      struct err *err)
{
    struct login_identity identity = {.name = login->facts->identity};
    bool is_allowed = login->facts->peer.is_own_user && !login->rule->options[RULE_OPTION_map];
    if (!is_allowed && apply_map(task, policy, login, &identity, &is_allowed, err))
        return err->code;
    return is_allowed ? 0
                      : err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION,
                                "Peer authentication failed for user \"%.63s\"", login->role);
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
             method == RULE_SCRAM || method == RULE_PASSWORD ? login->role
             : method == RULE_CERT                           ? f->tls.peer_dn
                                                             : "");
    if (method == RULE_PEER && f->peer.has_user)
        node->login->local->user_name(task, f->peer.user, f->identity, sizeof f->identity);
}

static int apply_rule(struct task *task, struct sql_node *node, const struct policy *policy,
                      struct login *login, struct err *err)
{
    struct login_facts *f = login->facts;
    enum rule_method method = login->rule->method;
    bool has_password = find_verifier(node, policy->view, login);
    if (method == RULE_PEER_OR_SCRAM) {
        bool is_known =
            f->is_local ? has_same_name(task, node, login) : f->peer.is_own_user && !has_password;
        method = is_known ? RULE_PEER : RULE_SCRAM;
    }
    set_method(task, node, login, method);
    f->is_mapped = login->rule->options[RULE_OPTION_map] != NULL;
    bool is_in_clear = method == RULE_PASSWORD || rule_is_central(login->rule);
    login->wants_password = method == RULE_SCRAM || is_in_clear;
    if (is_in_clear && !f->has_tls && !f->is_local && !f->peer.is_here) {
        refuse_client(login, "the authentication method requires SSL", err);
        return err_hint(err, "Connect with sslmode=verify-full.");
    }
    if (login->rule->method == RULE_PEER && check_peer(task, policy, login, err))
        return err->code;
    return check_certificate(task, policy, login, err);
}

static int authenticate(struct task *task, struct sql_node *node, const struct policy *policy,
                        struct login *login, struct err *err)
{
    arena_init(&login->arena, NULL);
    login->wants_password = false;
    login->rule = NULL;
    login->person = login->person ? login->person : login->role;
    if (is_exempt_from_rules(login->facts)) {
        set_method(task, node, login, RULE_PEER);
        return 0;
    }
    if (cert_serials_have(login_revoked(policy->view->catalog), login->facts->tls.serial))
        return err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION, "certificate %s is revoked",
                       login->facts->tls.serial);
    int rc = find_rule(policy, login, err);
    return rc ? rc : apply_rule(task, node, policy, login, err);
}

int login_begin(struct task *task, struct sql_node *node, struct login *login, struct err *err)
{
    struct catalog_view view = {.catalog = node_catalog_get(node->catalog, NULL)};
    struct policy policy = policy_of(&view);
    int rc = authenticate(task, node, &policy, login, err);
    catalog_unref(view.catalog);
    return rc;
}

void login_done(struct login *login)
{
    arena_done(&login->arena);
    login->rule = NULL;
}

/* ---- checking new rules and maps ---- */

/* A directory or a provider cannot be asked without the client. The session's user is therefore
 * assumed to pass only the method that it has used, and only if the rule's map exists. */
static bool may_pass_central(const struct session *s, const struct policy *policy,
                             struct login *login)
{
    const char *name = login->rule->options[RULE_OPTION_map];
    struct user_map *maps;
    struct err ignored;
    return strcmp(login->facts->method, s->login->method) == 0 &&
           (!name || (!user_map_parse(policy->maps, &login->arena, &maps, &ignored) &&
                      user_map_exists(maps, name)));
}

/* Predicts whether the session's client could log in again. */
static bool would_admit(struct session *s, const struct policy *policy)
{
    struct login_facts facts = *s->login;
    struct login login = {.facts = &facts, .role = s->session_role, .database = s->database};
    struct err ignored;
    /* The session does not keep the name that its person gave, but a certificate has it too. */
    if (strcmp(facts.method, rule_method_name(RULE_LDAP)) == 0 && facts.tls.has_peer)
        login.person = facts.tls.peer_name;
    bool is_admitted = !authenticate(s->task, s->node, policy, &login, &ignored);
    if (is_admitted && login.wants_password)
        is_admitted = rule_is_central(login.rule) ? may_pass_central(s, policy, &login)
                                                  : login.verifier.is_real;
    login_done(&login);
    return is_admitted;
}

static int check_syntax(struct session *s, const struct policy *policy, struct err *err)
{
    struct arena arena;
    struct rule *rules = NULL;
    struct user_map *maps = NULL;
    arena_init(&arena, NULL);
    int rc = hba_parse(policy->rules, &arena, &rules, err);
    if (!rc)
        rc = user_map_parse(policy->maps, &arena, &maps, err);
    if (!rc)
        rc = user_map_check(maps, err);
    arena_done(&arena);
    return rc;
}

int login_check_rules(struct session *s, const char *rules, const char *maps, struct err *err)
{
    struct policy next = {&s->view, rules, maps};
    int rc = check_syntax(s, &next, err);
    if (!rc && strcmp(rules, login_rules(s->view.catalog)) != 0)
        rc = rule_warning_refuse(rules, err);
    if (rc)
        return rc;
    if (!s->login || would_admit(s, &next)) {
        rule_warning_send(s, rules, maps);
        return 0;
    }
    err_set(err, ERR_INVALID_PARAMETER_VALUE, "these login %s would lock out the current session",
            strcmp(rules, login_rules(s->view.catalog)) == 0 ? "maps" : "rules");
    return err_hint(err, "If that is intended, set them through a node's Unix socket.");
}

int login_check_restored_rules(struct session *s, const char *rules, const char *maps,
                               struct err *err)
{
    return check_syntax(s, &(struct policy){&s->view, rules, maps}, err);
}

/* ---- the result ---- */

static uint64_t key_of(const struct sql_node *node, const struct login *login)
{
    char folded[LOGIN_IDENTITY_BYTES];
    if (!login->rule || login->rule->method != RULE_LDAP)
        return login_throttle_key(node->login->guesses, login->role, login->facts->address);
    /* A person must not share a count with the role of the same name, or either could clear it. */
    ldap_login_fold(login->person, folded, sizeof folded);
    return ~login_throttle_key(node->login->guesses, folded, login->facts->address);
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
    if (login->rule && login->rule->method == RULE_LDAP)
        return err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION,
                       "LDAP authentication failed for user \"%.63s\"", login->person);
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

struct hashing_call {
    struct login_node *node;
    uint64_t key;
    struct verifier_job job;
    bool has_room;
    int rc;
    struct err *err;
};

static void hash_in_turn(struct task *task, void *arg)
{
    struct hashing_call *call = arg;
    struct login_node *n = call->node;
    call->rc = mutex_lock(task, &n->hashing, call->err);
    if (call->rc)
        return;
    call->has_room =
        login_throttle_peek(n->guesses, call->key, env_mono_ns(task->env)) != TASK_FOREVER;
    if (call->job.password && call->has_room)
        job_run(task, try_verifier, &call->job);
    mutex_unlock(task, &n->hashing);
}

static int try_stored_password(struct task *task, struct sql_node *node, const struct login *login,
                               const char *password, struct err *err)
{
    struct hashing_call call = {.node = node->login,
                                .key = key_of(node, login),
                                .job = {.password = password, .verifier = login->verifier},
                                .err = err};
    if (password && strlen(password) > SCRAM_MESSAGE_MAX)
        call.job.password = NULL;
    core_call_cancelable(task, node->runtime->cores[0], TASK_TXN, hash_in_turn, &call);
    if (call.rc)
        return call.rc;
    return call.has_room ? login_conclude(task, node, login, call.job.match, err)
                         : wait_turn(task, login, TASK_FOREVER, err);
}

/* A directory that fails is no wrong guess. The error still waits for its turn, because it may have
 * come after the directory accepted the password. */
static int try_directory(struct task *task, struct sql_node *node, struct login *login,
                         const char *password, struct err *err)
{
    struct guesses *guesses = node->login->guesses;
    uint64_t key = key_of(node, login);
    struct login_identity identity;
    bool is_right;
    if (login_throttle_peek(guesses, key, env_mono_ns(node->env)) == TASK_FOREVER)
        return wait_turn(task, login, TASK_FOREVER, err);
    if (ldap_login_verify(task, node, login, password, &is_right, &identity, err)) {
        int rc =
            wait_turn(task, login, login_throttle_peek(guesses, key, env_mono_ns(node->env)), err);
        return rc ? rc : err->code;
    }
    int rc =
        is_right && ldap_login_shares_count(login->person)
            ? wait_turn(task, login, login_throttle_peek(guesses, key, env_mono_ns(node->env)), err)
            : login_conclude(task, node, login, is_right ? SCRAM_RIGHT : SCRAM_WRONG, err);
    return rc ? rc : login_accept_identity(task, node, login, &identity, err);
}

int login_try_password(struct task *task, struct sql_node *node, struct login *login,
                       const char *password, struct err *err)
{
    switch (login->rule->method) {
    case RULE_SCRAM:
    case RULE_PEER_OR_SCRAM:
    case RULE_PASSWORD:
        return try_stored_password(task, node, login, password, err);
    case RULE_LDAP:
        return try_directory(task, node, login, password, err);
    case RULE_OAUTH:
    case RULE_JWT:
        return token_login_verify(task, node, login, password, err);
    default:
        return refuse_password(login, err);
    }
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
    *out = arena_take_text(arena, &stored);
    return 0;
}

int login_set_password(struct task *task, struct session *s, struct cat_object *role,
                       const char *text, struct err *err)
{
    struct cat_role *r = role->role;
    struct scram_verifier old = {0}, next;
    struct buf former = {0};
    bool has_old = r->password && scram_verifier_parse(r->password, &old);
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
