/* placement.c: see placement.h; the decisions of forming a cluster are in bootstrap.c. */
#include "storage/placement/placement.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/arena.h"
#include "base/crypto/tls.h"
#include "base/mem.h"
#include "base/rpc/rpc_generation.h"
#include "base/runtime/core.h"
#include "base/runtime/env.h"
#include "base/runtime/log.h"
#include "storage/placement/admin_msg.h"
#include "storage/placement/bootstrap.h"
#include "storage/placement/join_check.h"
#include "storage/tablet/place.h"

enum {
    ASK_TIMEOUT_MS = 1500, /* with a slow resolver in it */
    OFFER_TIMEOUT_MS = 5000, /* the other side syncs before it answers */
    JOIN_TIMEOUT_MS = 12000, /* it looks for the steward first */
    WAIT_MS_MIN = 20,
    WAIT_MS_MAX = 320,
    COMPLAIN_MS = 5000,
    ANNOUNCE_RETRY_MS = 1000,
    UNREACHABLE_WAIT_MS = 60000, /* A joining node waits this long for its name to resolve. */
    NEWCOMERS_WAIT_MS = 5000, /* A single-node store waits this long for empty nodes of its list. */
};
#define MS UINT64_C(1000000)
/* A joining node recognizes this refusal by its text, which all releases send. */
#define CANNOT_REACH " cannot reach this node at "

struct placement {
    struct placement_config config;
    struct runtime *runtime; /* from the first task on */
    struct join_list list;
    int self; /* position in the list; -1: not known yet */
    uint64_t nonce;
    char rpc[STORE_ADDRESS_MAX], sql[STORE_ADDRESS_MAX], http[STORE_ADDRESS_MAX];
    bool stopped, joins;
    mono_ns started_at;
    mono_ns unreachable_since; /* When the cluster first failed to reach this node, or 0. */
    struct node_set met;
    uint32_t rounds; /* How often the list has been asked. */
    bool was_empty;  /* The store had no identity when this process started. */
    struct task *announcer;
    /* While the cluster is formed: what the last round heard of each address; "" = all is well. */
    char (*missing)[PLACEMENT_WHY_MAX];
};

static void fill_own_stand(const struct placement *p, struct bootstrap_stand *me)
{
    const struct store_identity *id = &p->config.dir->identity;
    *me = (struct bootstrap_stand){.answered = true, .same_list = true, .nonce = p->nonce};
    me->level = rpc_own_level(p->config.rpc);
    me->cluster_version = id->level;
    me->is_encrypted = p->config.is_encrypted;
    me->may_be_plain = p->config.may_be_plain;
    me->has_identity = p->config.dir->has_identity;
    me->complete = me->has_identity && id->complete;
    if (me->has_identity) {
        memcpy(me->cluster_id, id->cluster_id, 16);
        me->node_id = id->node_id;
    }
    snprintf(me->rpc, sizeof me->rpc, "%s", p->rpc);
    snprintf(me->sql, sizeof me->sql, "%s", p->sql);
    snprintf(me->http, sizeof me->http, "%s", p->http);
}

/* ---- asking ---- */

struct question {
    struct placement *placement;
    const char *address;
    const struct buf *msg;
    uint64_t timeout_ns;
    struct bootstrap_stand *stand;
    struct err err;
};

static int call_address(struct task *task, struct question *q, uint16_t method,
                        struct rpc_reply *reply)
{
    char host[STORE_ADDRESS_MAX];
    uint16_t port;
    struct rpc_call call = {.method = method,
                            .cls = RPC_STATEMENT,
                            .msg = q->msg->data,
                            .msg_len = q->msg->len,
                            .timeout_ns = q->timeout_ns};
    err_clear(&q->err);
    if (join_address_split(q->address, host, sizeof host, &port, &q->err))
        return q->err.code;
    return rpc_call_address(task, q->placement->config.rpc, host, port, &call, reply, &q->err);
}

static void ask_one(struct task *task, void *arg)
{
    struct question *q = arg;
    struct placement *p = q->placement;
    struct rpc_reply reply = {0};
    if (call_address(task, q, STORE_METHOD_PLACEMENT, &reply))
        return;
    struct bootstrap_stand stand;
    if (bootstrap_take_stand(reply.msg, reply.msg_len, &p->list, &stand, &q->err) == 0)
        *q->stand = stand;
    rpc_reply_done(&reply);
}

/* A name that leads here is a node's own, or a wrong line in a hosts file. */
static void note_missing(struct placement *p, uint32_t at, const struct bootstrap_stand *stand,
                         const struct err *err)
{
    char *why = p->missing[at];
    if ((int)at == p->self || (p->self < 0 && stand->answered && stand->nonce == p->nonce))
        why[0] = 0;
    else if (!stand->answered)
        snprintf(why, PLACEMENT_WHY_MAX, "%.*s", PLACEMENT_WHY_MAX - 1,
                 err->code ? err->message : "it does not answer");
    else if (stand->nonce == p->nonce)
        snprintf(why, PLACEMENT_WHY_MAX,
                 "the host name resolves to this node; check its address in /etc/hosts");
    else
        snprintf(why, PLACEMENT_WHY_MAX, "%s",
                 stand->same_list || stand->complete
                     ? ""
                     : "it was started with a different list of addresses (--join)");
}

/* While a large cluster forms, only the coordinator needs all answers. The others ask it and a few
 * more in turn, because any node can tell them that the cluster is complete. */
static bool is_asked(const struct placement *p, uint32_t at)
{
    if (p->list.count <= STORE_VOTERS_MAX || p->self <= 0 || p->config.dir->identity.complete)
        return true;
    return at == 0 || (at + (uint32_t)p->self + p->rounds) % (p->list.count / 3) == 0;
}

/* Asks all others at once; waits for the slowest, at most the timeout. */
static int ask_all(struct task *task, struct placement *p, struct bootstrap_stand *stands,
                   struct err *err)
{
    struct question *questions = calloc(p->list.count, sizeof *questions);
    if (!questions)
        return err_set(err, ERR_OUT_OF_MEMORY, "out of memory");
    struct buf msg = {0};
    bootstrap_put_ask(&msg, p->nonce, &p->list);
    struct task_group group;
    task_group_init(&group, task_core(task));
    memset(stands, 0, p->list.count * sizeof *stands);
    for (uint32_t i = 0; i < p->list.count; i++) {
        if ((int)i == p->self || !is_asked(p, i))
            continue;
        questions[i] = (struct question){.placement = p,
                                         .address = p->list.addresses[i],
                                         .msg = &msg,
                                         .timeout_ns = ASK_TIMEOUT_MS * MS,
                                         .stand = &stands[i]};
        task_group_spawn(&group, TASK_TXN, "bootstrap_ask", ask_one, &questions[i]);
    }
    int rc = task_group_wait(task, &group, err);
    for (uint32_t i = 0; !rc && i < p->list.count; i++) {
        if (questions[i].placement || (int)i == p->self)
            note_missing(p, i, &stands[i], &questions[i].err);
        stands[i].is_untrusted = tls_error_is_refused_certificate(&questions[i].err);
    }
    p->rounds++;
    buf_done(&msg);
    free(questions);
    return rc;
}

int placement_ask_members(struct task *task, struct placement *p, struct bootstrap_stand *stands,
                          struct err *err)
{
    const struct store_identity *id = &p->config.dir->identity;
    struct node_set others = node_set_without(store_identity_known(id), id->node_id);
    struct question *questions = mem_zalloc(id->n_nodes, sizeof *questions);
    struct buf msg = {0};
    bootstrap_put_ask(&msg, p->nonce, &p->list);

    struct task_group group;
    task_group_init(&group, task_core(task));
    for (uint32_t node = 0; (node = node_set_next(others, node));) {
        questions[node - 1] = (struct question){p, id->nodes[node - 1].rpc, &msg,
                                                ASK_TIMEOUT_MS * MS, &stands[node - 1]};
        task_group_spawn(&group, TASK_TXN, "bootstrap_ask", ask_one, &questions[node - 1]);
    }
    int rc = task_group_wait(task, &group, err);

    buf_done(&msg);
    free(questions);
    return rc;
}

/* A node that listens on every interface does not know its name in the list, but hears itself. */
static int find_self(struct placement *p, const struct bootstrap_stand *stands, struct err *err)
{
    bool hopeless = !p->config.dir->has_identity;
    for (uint32_t i = 0; i < p->list.count && p->self < 0; i++) {
        if (stands[i].answered && stands[i].nonce == p->nonce)
            p->self = (int)i;
        hopeless = hopeless && stands[i].answered && !stands[i].has_identity;
    }
    if (p->self >= 0 || !hopeless)
        return 0;
    err_set(err, ERR_INVALID_PARAMETER_VALUE, "the --join list does not include this node (%s)",
            p->rpc);
    return err_hint(err, "None of the listed nodes belongs to a cluster yet. To form one, start "
                         "all nodes with the same list, which must include their own addresses.");
}

/* ---- forming ---- */

struct forming {
    const struct placement *placement;
    const struct bootstrap_stand *stands;
    uint8_t cluster_id[16];
};

static void set_identity(struct store_identity *id, void *arg)
{
    const struct forming *f = arg;
    const struct placement *p = f->placement;
    memcpy(id->cluster_id, f->cluster_id, 16);
    id->node_id = (uint32_t)p->self + 1;
    id->n_data_groups = p->config.n_data_groups;
    id->n_nodes = p->list.count;
    id->level = rpc_own_level(p->config.rpc); /* born at that of its oldest program */
    for (uint32_t i = 0; i < p->list.count; i++) {
        struct store_node *node = &id->nodes[i];
        bool own = (int)i == p->self;
        node->id = i + 1;
        if (!own && f->stands[i].level < id->level)
            id->level = f->stands[i].level;
        snprintf(node->rpc, sizeof node->rpc, "%s", p->list.addresses[i]);
        snprintf(node->sql, sizeof node->sql, "%s", own ? p->sql : f->stands[i].sql);
        snprintf(node->http, sizeof node->http, "%s", own ? p->http : f->stands[i].http);
    }
}

static void set_complete(struct store_identity *id, void *arg)
{
    id->complete = true;
}

static void take_offer(struct store_identity *id, void *arg)
{
    *id = *(const struct store_identity *)arg;
}

static int form_cluster(struct task *task, struct placement *p,
                        const struct bootstrap_stand *stands, struct err *err)
{
    struct forming forming = {.placement = p, .stands = stands};
    env_random(task->env, forming.cluster_id, 16);
    return store_dir_update(task, p->config.dir, set_identity, &forming, err);
}

/* To everybody who has none yet; who does not answer is asked again in the next round. */
static int offer_identity(struct task *task, struct placement *p,
                          const struct bootstrap_stand *stands, struct err *err)
{
    struct store_identity *offer = malloc(sizeof *offer);
    if (!offer)
        return err_set(err, ERR_OUT_OF_MEMORY, "out of memory");
    for (uint32_t i = 0; i < p->list.count; i++) {
        if ((int)i == p->self || stands[i].has_identity)
            continue;
        *offer = p->config.dir->identity;
        offer->node_id = i + 1;
        offer->boot_epoch = 0;
        struct buf msg = {0};
        bootstrap_put_offer(&msg, offer);
        struct bootstrap_stand stand;
        struct question q = {.placement = p,
                             .address = p->list.addresses[i],
                             .msg = &msg,
                             .timeout_ns = OFFER_TIMEOUT_MS * MS,
                             .stand = &stand};
        ask_one(task, &q);
        if (q.err.code && p->config.log)
            log_event(p->config.log, LOG_WARN, "bootstrap_offer_failed",
                      LOG_TEXT("to", q.address), LOG_ERR(&q.err));
        buf_done(&msg);
    }
    free(offer);
    return task_check(task, err);
}

/* ---- joining ---- */

static bool is_any_host(const char *address)
{
    return strncmp(address, "0.0.0.0:", 8) == 0 || strncmp(address, "[::]:", 5) == 0;
}

bool placement_may_ask_again(int code)
{
    return code == ERR_CANNOT_CONNECT_NOW || code == ERR_CONNECTION_DOES_NOT_EXIST ||
           code == ERR_CONNECTION_FAILURE || code == ERR_ADMIN_SHUTDOWN ||
           code == ERR_QUERY_CANCELED;
}

/* The nonce of the process at an address; 0, and why, when none answers. */
static uint64_t ask_who(struct task *task, struct placement *p, const char *address,
                        struct err *why)
{
    struct buf msg = {0};
    struct bootstrap_stand stand = {0};
    struct question q = {.placement = p,
                         .address = address,
                         .msg = &msg,
                         .timeout_ns = ASK_TIMEOUT_MS * MS,
                         .stand = &stand};
    bootstrap_put_ask(&msg, p->nonce, &p->list);
    ask_one(task, &q);
    buf_done(&msg);
    *why = q.err;
    return stand.nonce;
}

int placement_check_newcomer(struct task *task, struct placement *p, const struct store_node *node,
                             struct err *err)
{
    struct err why;
    uint64_t nonce = ask_who(task, p, node->rpc, &why);
    if (nonce && nonce == node->nonce)
        return 0;
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "node %u" CANNOT_REACH "%s: %.200s", p->config.dir->identity.node_id,
            node->rpc, nonce ? "a different node answers at that address" : why.message);
    return err_hint(err, "Use --rpc to specify an address that all nodes can reach.");
}

static int take_welcome(struct task *task, struct placement *p, const struct rpc_reply *reply,
                        struct err *err)
{
    struct admin_result outcome;
    struct store_identity *id = mem_zalloc(1, sizeof *id);
    int rc = admin_result_take(reply->msg, reply->msg_len, &outcome, err);
    if (!rc)
        rc = store_identity_decode(reply->payload, reply->payload_len, id, err);
    if (!rc && (!node_set_has(store_identity_known(id), outcome.node) ||
                id->nodes[outcome.node - 1].nonce != p->nonce))
        rc = err_set(err, ERR_PROTOCOL_VIOLATION, "this node is not in the cluster membership");
    if (!rc && id->level < CLUSTER_VERSION_OLDEST)
        rc = bootstrap_refuse_older(id->nodes[0].rpc, err);
    id->node_id = outcome.node;
    id->boot_epoch = rc ? 0 : store_epoch_base(store_identity_generation(id));
    if (!rc)
        rc = store_dir_update(task, p->config.dir, take_offer, id, err);
    if (!rc && p->config.log)
        log_event(p->config.log, LOG_INFO, "joined", LOG_U64("as", outcome.node),
                  LOG_TEXT("how", outcome.text));
    free(id);
    return rc;
}

static int join_through(struct task *task, struct placement *p, uint32_t at, struct err *err)
{
    struct admin_command order = {.verb = ADMIN_JOIN, .node.nonce = p->nonce};
    memcpy(order.node.rpc, p->self < 0 ? p->rpc : p->list.addresses[p->self], STORE_ADDRESS_MAX);
    memcpy(order.node.sql, p->sql, STORE_ADDRESS_MAX);
    memcpy(order.node.http, p->http, STORE_ADDRESS_MAX);
    memcpy(order.dialled, p->list.addresses[at], STORE_ADDRESS_MAX);
    if (is_any_host(order.node.rpc)) {
        err_set(err, ERR_INVALID_PARAMETER_VALUE, "other nodes cannot reach this node at %s",
                p->rpc);
        return err_hint(
            err, "Specify this node's own address with --rpc, or add it to the --join list.");
    }
    struct buf msg = {0};
    struct rpc_reply reply = {0};
    struct question q = {
        .placement = p, .address = order.dialled, .msg = &msg, .timeout_ns = JOIN_TIMEOUT_MS * MS};
    admin_command_put(&msg, &order);
    int rc = call_address(task, &q, STORE_METHOD_ORDER, &reply);
    buf_done(&msg);
    if (rc) {
        *err = q.err;
        return rc;
    }
    rc = take_welcome(task, p, &reply, err);
    rpc_reply_done(&reply);
    return rc;
}

/* The name of a new machine or pod may take some time to become known to the other nodes. */
static bool may_become_reachable(struct task *task, struct placement *p, const struct err *err)
{
    mono_ns now = env_mono_ns(task->env);
    if (!strstr(err->message, CANNOT_REACH))
        return false;
    if (!p->unreachable_since)
        p->unreachable_since = now;
    return now - p->unreachable_since < UNREACHABLE_WAIT_MS * MS;
}

/* A cluster that cannot decide now is waited for. */
static int join_cluster(struct task *task, struct placement *p,
                        const struct bootstrap_stand *stands, bool *done, struct err *err)
{
    p->joins = true;
    for (uint32_t i = 0; i < p->list.count; i++) {
        if (!stands[i].complete)
            continue;
        int rc = join_through(task, p, i, err);
        *done = !rc;
        if (!rc || (!placement_may_ask_again(rc) && !may_become_reachable(task, p, err)))
            return rc;
        snprintf(p->missing[i], PLACEMENT_WHY_MAX, "%.*s", PLACEMENT_WHY_MAX - 1, err->message);
    }
    return 0;
}

/* ---- starting ---- */

/* Says now and then what is still missing. */
static void complain(const struct placement *p)
{
    for (uint32_t i = 0; p->config.log && i < p->list.count; i++)
        if (p->missing[i][0])
            log_event(p->config.log, LOG_WARN, "bootstrap_waits",
                      LOG_TEXT("for", p->list.addresses[i]), LOG_TEXT("reason", p->missing[i]));
}

static int check_list(const struct placement *p, struct err *err)
{
    const struct store_identity *id = &p->config.dir->identity;
    bool same = id->n_nodes == p->list.count;
    for (uint32_t i = 0; same && i < id->n_nodes; i++)
        same = strcmp(id->nodes[i].rpc, p->list.addresses[i]) == 0;
    if (same)
        return 0;
    err_set(err, ERR_INVALID_PARAMETER_VALUE,
            "the --join list differs from the one that this store's cluster was formed with");
    return err_hint(err, "Restart with the original list, or without --join.");
}

/* Alone, the address is nobody's business and may change. Behind a forwarded port a node may not
 * reach itself: then its list is believed. */
static int check_address(struct task *task, struct placement *p, const char *known_as,
                         struct err *err)
{
    const struct store_identity *id = &p->config.dir->identity;
    if (strcmp(p->rpc, known_as) == 0 || node_set_count(store_identity_known(id)) == 1)
        return 0;
    uint64_t nonce = ask_who(task, p, known_as, err);
    if (!nonce && p->config.log)
        log_event(p->config.log, LOG_WARN, "own_address_silent", LOG_TEXT("known_as", known_as),
                  LOG_TEXT("listens", p->rpc));
    if (nonce ? nonce == p->nonce : p->self >= 0 || is_any_host(p->rpc))
        return 0;
    err_set(err, ERR_INVALID_PARAMETER_VALUE, "the cluster knows node %u at %s%s, not at %s",
            id->node_id, known_as, nonce ? ", where another process is running" : "", p->rpc);
    return err_hint(err, "Start the node at that address, or start it with an empty directory to "
                         "join as a new node.");
}

/* Once the cluster is formed the list only says whom to ask; without --join the roster does. */
static int adopt_identity(struct task *task, struct placement *p, struct err *err)
{
    const struct store_identity *id = &p->config.dir->identity;
    const char *known_as = id->nodes[id->node_id - 1].rpc;
    if (!p->config.join || !*p->config.join) {
        p->list.count = 0;
        for (uint32_t i = 0; i < id->n_nodes; i++)
            if (i + 1 == id->node_id || !node_set_has(id->roster.gone, i + 1))
                memcpy(p->list.addresses[p->list.count++], id->nodes[i].rpc, STORE_ADDRESS_MAX);
    }
    p->self = join_list_find(&p->list, known_as);
    return id->complete ? check_address(task, p, known_as, err) : check_list(p, err);
}

/* Checks that --join does not name a cluster other than the one that the store belongs to. *waits
 * is set if the answers do not tell yet. */
static int check_join_list(struct task *task, struct placement *p,
                           const struct bootstrap_stand *stands, bool *waits, struct err *err)
{
    const struct store_identity *id = &p->config.dir->identity;
    uint32_t at = 0;
    if (!id->complete || !p->config.join || !*p->config.join)
        return 0;
    enum join_verdict verdict = join_check(id, &p->list, stands, p->rpc, p->nonce, &at);
    if (verdict == JOIN_OWN_CLUSTER)
        return 0;
    if (verdict == JOIN_UNCONFIRMED && id->n_nodes > 1) {
        if (p->config.log)
            log_event(
                p->config.log, LOG_WARN, "join_list_unconfirmed",
                LOG_TEXT("address", p->list.addresses[at]),
                LOG_TEXT("effect", "the node starts in the cluster that its store belongs to"));
        return 0;
    }
    *waits = verdict == JOIN_UNCONFIRMED &&
             env_mono_ns(task->env) < p->started_at + NEWCOMERS_WAIT_MS * MS;
    return *waits ? 0 : join_refuse(id, p->list.addresses[at], &stands[at], err);
}

static int run_round(struct task *task, struct placement *p, struct bootstrap_stand *stands,
                     bool *done, struct err *err)
{
    struct bootstrap_stand me;
    int rc = ask_all(task, p, stands, err);
    if (!rc && p->self < 0)
        rc = find_self(p, stands, err);
    bool waits = false;
    if (!rc)
        rc = check_join_list(task, p, stands, &waits, err);
    if (waits)
        return 0;
    /* Where nodes have come and gone the list may be out of date, and name anybody. */
    *done = p->config.dir->identity.roster.version != 0;
    if (rc || *done)
        return rc;
    for (;;) {
        fill_own_stand(p, &me);
        switch (bootstrap_decide(&p->list, p->self, &me, stands, err)) {
        case BOOTSTRAP_WAIT:
            return 0;
        case BOOTSTRAP_FORM:
            rc = form_cluster(task, p, stands, err);
            break;
        case BOOTSTRAP_OFFER:
            return offer_identity(task, p, stands, err);
        case BOOTSTRAP_COMPLETE:
            *done = true;
            return me.complete ? 0 : store_dir_update(task, p->config.dir, set_complete, NULL, err);
        case BOOTSTRAP_JOIN:
            return join_cluster(task, p, stands, done, err);
        case BOOTSTRAP_FAIL:
            return err->code;
        }
        if (rc)
            return rc;
    }
}

int placement_bootstrap(struct task *task, struct placement *p, struct err *err)
{
    p->runtime = task_core(task)->runtime;
    p->started_at = env_mono_ns(task->env);
    int rc = p->config.dir->has_identity ? adopt_identity(task, p, err) : 0;
    struct bootstrap_stand *stands = mem_zalloc(STORE_NODES_MAX, sizeof *stands);
    uint64_t wait_ms = WAIT_MS_MIN, complain_at = env_mono_ns(task->env) + COMPLAIN_MS * MS;
    bool done = false;
    while (!rc) {
        rc = run_round(task, p, stands, &done, err);
        if (rc || done)
            break;
        rc = task_sleep(task, wait_ms * MS, err);
        wait_ms = wait_ms * 2 > WAIT_MS_MAX ? WAIT_MS_MAX : wait_ms * 2;
        if (env_mono_ns(task->env) < complain_at)
            continue;
        complain_at += COMPLAIN_MS * MS;
        complain(p);
    }
    for (uint32_t i = 0; i < p->list.count; i++)
        if (stands[i].nonce != p->nonce &&
            memcmp(stands[i].cluster_id, p->config.dir->identity.cluster_id, 16) == 0)
            node_set_add(&p->met, stands[i].node_id);
    memset(p->missing, 0, STORE_NODES_MAX * sizeof *p->missing);
    free(stands);
    return rc;
}

struct node_set placement_met(const struct placement *p)
{
    return p->met;
}

/* ---- the registry ---- */

static void set_addresses(struct store_identity *id, void *arg)
{
    const struct bootstrap_stand *stand = arg;
    struct store_node *node = &id->nodes[stand->node_id - 1];
    snprintf(node->sql, sizeof node->sql, "%s", stand->sql);
    snprintf(node->http, sizeof node->http, "%s", stand->http);
}

static int learn_addresses(struct task *task, struct placement *p, struct bootstrap_stand *stand,
                           struct err *err)
{
    const struct store_identity *id = &p->config.dir->identity;
    /* An old store stays unchanged until it has been upgraded. */
    if (id->level < CLUSTER_VERSION_OLDEST)
        return 0;
    if (!stand->has_identity || stand->node_id == 0 || stand->node_id > id->n_nodes)
        return 0;
    const struct store_node *node = &id->nodes[stand->node_id - 1];
    if (strcmp(node->sql, stand->sql) == 0 && strcmp(node->http, stand->http) == 0)
        return 0;
    /* Compared last: otherwise gcc 13 and later take the strings above for parts of cluster_id. */
    if (memcmp(stand->cluster_id, id->cluster_id, 16) != 0)
        return 0;
    return store_dir_update(task, p->config.dir, set_addresses, stand, err);
}

/* Tells every other node our addresses and hears theirs, once each. */
static void run_announcer(struct task *task, void *arg)
{
    struct placement *p = arg;
    struct bootstrap_stand me, stand;
    fill_own_stand(p, &me);
    struct buf msg = {0};
    bootstrap_put_stand(&msg, &me, &p->list);
    struct err err;
    const struct store_identity *id = &p->config.dir->identity;
    struct node_set left = node_set_without(store_identity_known(id), id->node_id);
    while (!node_set_is_empty(left = node_set_intersect(left, store_identity_known(id))) &&
           !task_check(task, &err)) {
        for (uint32_t node = 0; !p->stopped && (node = node_set_next(left, node));) {
            stand.answered = false;
            struct question q = {.placement = p,
                                 .address = id->nodes[node - 1].rpc,
                                 .msg = &msg,
                                 .timeout_ns = ASK_TIMEOUT_MS * MS,
                                 .stand = &stand};
            ask_one(task, &q);
            if (!stand.answered)
                continue;
            node_set_remove(&left, node);
            if (!p->stopped && learn_addresses(task, p, &stand, &err) && p->config.log)
                log_event(p->config.log, LOG_WARN, "registry_write_failed", LOG_ERR(&err));
        }
        if (p->stopped ||
            (!node_set_is_empty(left) && task_sleep(task, ANNOUNCE_RETRY_MS * MS, &err)))
            break;
    }
    buf_done(&msg);
}

/* Those that are gone too: one that does not know it yet is answered. */
static int tell_rpc(struct placement *p, struct err *err)
{
    const struct store_identity *id = &p->config.dir->identity;
    for (uint32_t i = 0; i < id->n_nodes; i++) {
        char host[STORE_ADDRESS_MAX];
        uint16_t port;
        int rc = join_address_split(id->nodes[i].rpc, host, sizeof host, &port, err);
        if (rc)
            return rc;
        rpc_set_holder(p->config.rpc, i + 1, id->nodes[i].generation,
                       node_set_has(id->roster.gone, i + 1));
        if (strcmp(id->nodes[i].rpc, id->nodes[id->node_id - 1].rpc) != 0) /* nor a predecessor */
            rpc_peer_set(p->config.rpc, id->nodes[i].id, host, port);
    }
    rpc_set_level_min(p->config.rpc, id->level);
    return 0;
}

void placement_follow_roster(void *placement)
{
    struct placement *p = placement;
    struct err err;
    if (tell_rpc(p, &err) && p->config.log)
        log_event(p->config.log, LOG_ERROR, "roster_malformed", LOG_ERR(&err));
}

int placement_connect(struct task *task, struct placement *p, struct err *err)
{
    const struct store_identity *id = &p->config.dir->identity;
    if (tell_rpc(p, err))
        return err->code;
    rpc_set_self(p->config.rpc, id->node_id);
    rpc_set_cluster(p->config.rpc, id->cluster_id);
    struct bootstrap_stand me;
    fill_own_stand(p, &me);
    /* The founders of a large cluster have each other's addresses from the coordinator. */
    const struct store_node *own = &id->nodes[id->node_id - 1];
    bool is_known = p->was_empty && !p->joins && id->n_nodes > STORE_VOTERS_MAX &&
                    strcmp(own->sql, p->sql) == 0 && strcmp(own->http, p->http) == 0;
    int rc = learn_addresses(task, p, &me, err);
    if (!rc && id->n_nodes > 1 && !is_known)
        p->announcer = task_spawn_joinable(p->runtime->cores[0], TASK_BACKGROUND, "announce",
                                           run_announcer, p);
    return rc;
}

struct store_group_config *placement_groups(const struct placement *p, struct arena *arena,
                                            size_t *n)
{
    const struct store_identity *id = &p->config.dir->identity;
    *n = 1 + id->n_data_groups;
    struct store_group_config *groups = arena_array(arena, struct store_group_config, *n);
    store_identity_groups(id, groups);
    return groups;
}

struct nodes_call {
    struct placement *placement;
    struct arena *arena;
    struct store_node *nodes;
    size_t n;
};

static void copy_nodes(struct task *task, void *arg)
{
    struct nodes_call *call = arg;
    const struct placement *p = call->placement;
    if (p->stopped)
        return;
    const struct store_identity *id = &p->config.dir->identity;
    call->nodes = arena_array(call->arena, struct store_node, id->n_nodes);
    for (uint32_t node = 0; (node = node_set_next(store_identity_known(id), node));)
        call->nodes[call->n++] = id->nodes[node - 1];
}

int placement_nodes(struct task *task, struct placement *p, struct arena *arena,
                    struct store_node **nodes, size_t *n, struct err *err)
{
    struct nodes_call call = {.placement = p, .arena = arena};
    core_call(task, p->runtime->cores[0], TASK_TXN, copy_nodes, &call);
    if (!call.nodes)
        return err_set(err, ERR_ADMIN_SHUTDOWN, "the node is stopping");
    *nodes = call.nodes;
    *n = call.n;
    return 0;
}

struct missing_call {
    struct placement *placement;
    struct arena *arena;
    struct placement_missing *list;
    size_t n;
};

static void copy_missing(struct task *task, void *arg)
{
    struct missing_call *call = arg;
    const struct placement *p = call->placement;
    call->list = arena_array(call->arena, struct placement_missing, p->list.count);
    for (uint32_t i = 0; i < p->list.count; i++) {
        if (!p->missing[i][0])
            continue;
        struct placement_missing *m = &call->list[call->n++];
        m->joins = p->joins;
        snprintf(m->address, sizeof m->address, "%s", p->list.addresses[i]);
        snprintf(m->why, sizeof m->why, "%s", p->missing[i]);
    }
}

size_t placement_missing(struct task *task, struct placement *p, struct arena *arena,
                         struct placement_missing **out)
{
    struct missing_call call = {.placement = p, .arena = arena};
    core_call(task, task_core(task)->runtime->cores[0], TASK_TXN, copy_missing, &call);
    *out = call.list;
    return call.n;
}

/* ---- answering ---- */

struct serve_call {
    struct placement *placement;
    const struct rpc_in *in;
    struct rpc_out *out;
    struct err *err;
    int rc;
};

static int serve_offer(struct task *task, struct placement *p, const struct rpc_in *in,
                       struct err *err)
{
    struct store_identity *offer = malloc(sizeof *offer);
    if (!offer)
        return err_set(err, ERR_OUT_OF_MEMORY, "out of memory");
    struct bootstrap_stand me;
    fill_own_stand(p, &me);
    int rc = bootstrap_take_offer(in->msg, in->msg_len, offer, err);
    int self = p->self >= 0 || rc ? p->self : (int)offer->node_id - 1;
    if (!rc)
        rc = bootstrap_check_offer(&p->list, self, &me, offer, err);
    if (!rc && !me.has_identity) {
        rc = store_dir_update(task, p->config.dir, take_offer, offer, err);
        if (!rc)
            p->self = self;
    }
    free(offer);
    return rc;
}

static void serve(struct task *task, void *arg)
{
    struct serve_call *call = arg;
    struct placement *p = call->placement;
    enum bootstrap_kind kind;
    call->rc = bootstrap_kind_of(call->in->msg, call->in->msg_len, &kind, call->err);
    if (!call->rc && kind == BOOTSTRAP_IDENTITY)
        call->rc = serve_offer(task, p, call->in, call->err);
    if (!call->rc && kind == BOOTSTRAP_STAND) {
        struct bootstrap_stand stand;
        call->rc =
            bootstrap_take_stand(call->in->msg, call->in->msg_len, &p->list, &stand, call->err);
        if (!call->rc && p->config.dir->has_identity)
            call->rc = learn_addresses(task, p, &stand, call->err);
    }
    if (!call->rc) {
        struct bootstrap_stand me;
        fill_own_stand(p, &me);
        bootstrap_put_stand(&call->out->msg, &me, &p->list);
    }
}

static int on_message(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                      struct err *err)
{
    struct serve_call call = {.placement = ctx, .in = in, .out = out, .err = err};
    if (!out)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "expected a request");
    core_call(task, task_core(task)->runtime->cores[0], TASK_TXN, serve, &call);
    return call.rc;
}

/* ---- life ---- */

static bool is_loopback(const char *address)
{
    return strncmp(address, "127.", 4) == 0 || strncasecmp(address, "localhost", 9) == 0 ||
           strncmp(address, "[::1]", 5) == 0;
}

/* Other machines cannot come in over loopback: nothing would ever be formed. */
static int check_reach(const struct placement *p, struct err *err)
{
    bool local = !is_loopback(p->rpc);
    for (uint32_t i = 0; i < p->list.count; i++)
        local = local || is_loopback(p->list.addresses[i]);
    if (local)
        return 0;
    err_set(err, ERR_INVALID_PARAMETER_VALUE,
            "RPC address %s is reachable only from this machine, but the --join list names only "
            "other machines",
            p->rpc);
    return err_hint(err, "Set --rpc to this node's own address as it appears in --join.");
}

int placement_create(const struct placement_config *config, struct placement **out,
                     struct err *err)
{
    struct placement *p = calloc(1, sizeof *p);
    if (!p)
        return err_set(err, ERR_OUT_OF_MEMORY, "out of memory");
    p->config = *config;
    p->was_empty = !config->dir->has_identity;
    p->missing = mem_zalloc(STORE_NODES_MAX, sizeof *p->missing);
    if (!p->config.n_data_groups)
        p->config.n_data_groups = PLACE_DATA_GROUPS_DEFAULT;
    snprintf(p->rpc, sizeof p->rpc, "%s", config->rpc_address ? config->rpc_address : "");
    snprintf(p->sql, sizeof p->sql, "%s", config->sql_address ? config->sql_address : "");
    snprintf(p->http, sizeof p->http, "%s", config->http_address ? config->http_address : "");
    bool alone = !config->join || !*config->join;
    int rc = join_list_parse(alone ? p->rpc : config->join, &p->list, err);
    if (!rc && p->config.n_data_groups > PLACE_DATA_GROUPS_MAX)
        rc = err_set(err, ERR_INVALID_PARAMETER_VALUE, "a cluster can have at most %d data groups",
                     PLACE_DATA_GROUPS_MAX);
    if (!rc && !alone)
        rc = check_reach(p, err);
    if (rc) {
        placement_destroy(p);
        return rc;
    }
    p->self = join_list_find(&p->list, p->rpc);
    env_random(config->dir->env, &p->nonce, sizeof p->nonce);
    rpc_handle(config->rpc, STORE_METHOD_PLACEMENT, "placement", on_message, p);
    *out = p;
    return 0;
}

void placement_stop(struct task *task, struct placement *p)
{
    p->stopped = true;
    if (p->announcer) {
        task_cancel(p->announcer, ERR_ADMIN_SHUTDOWN, "the node is stopping");
        task_join(task, p->announcer);
        p->announcer = NULL;
    }
}

void placement_destroy(struct placement *p)
{
    free(p->missing);
    free(p);
}
