/* role_call.c: demotes the cluster, and undoes that.
 *
 * The request of METHOD_DRAIN is empty. Its response is the timestamp of kv_fence_drain (u64).
 * Every node must answer. A node that has merely lost its catalog lease could still have a commit
 * under way, and acknowledge it after the standby has been promoted.
 */
#include "server/backup/role_call.h"

#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "planner/catalog/role.h"
#include "server/backup/prepared_save.h"
#include "server/catalog/node_catalog.h"
#include "server/routine/routine.h"
#include "server/schema/common/ddl_cluster_role.h"
#include "server/session/audit.h"
#include "server/session/prepared_txn.h"
#include "server/session/session_standby.h"
#include "storage/kv_fence.h"
#include "storage/tablet/node_fan_out.h"
#include "storage/tablet/store.h"

#define DRAIN_NS (UINT64_C(60) * 1000000000)

enum { METHOD_DRAIN = 244, NODE_POLLS_MAX = 50, NODE_POLL_NS = 100000000 };

struct call {
    struct task *task;
    struct session *s;
    uint64_t number;       /* The second argument, or 0. */
    const char *successor; /* The third argument, or "". */
    hlc_time last_ts;
    bool is_drained;
};

/* Changes *role in place, or leaves it as it is. */
typedef int transition_fn(struct call *c, struct cluster_role *role, struct err *err);

/* ---- draining ---- */

static int drain_node(struct task *task, struct sql_node *node, hlc_time *last_ts, struct err *err)
{
    if (!atomic_load(&node->accepting))
        return err_set(err, ERR_CANNOT_CONNECT_NOW, "the node is starting or stopping");
    if (node_catalog_load(task, node, err))
        return err->code;
    if (!sql_node_is_in_recovery(node))
        return err_set(err, ERR_OBJECT_IN_USE, "another command has undone the demotion");
    return kv_fence_drain(task, node->kv, last_ts, err);
}

static int serve_drain(struct task *task, void *node, const struct rpc_in *in, struct rpc_out *out,
                       struct err *err)
{
    hlc_time last_ts = 0;
    if (!out || in->msg_len)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "request to finish commits is malformed");
    if (drain_node(task, node, &last_ts, err))
        return err->code;
    buf_put_le64(&out->msg, last_ts);
    return 0;
}

void role_call_serve(struct sql_node *node)
{
    rpc_handle(node->rpc, METHOD_DRAIN, "role_drain", serve_drain, node);
}

static int drain_remote_node(struct task *task, struct sql_node *node, uint32_t to,
                             hlc_time *last_ts, struct err *err)
{
    struct rpc_reply reply;
    struct rpc_call call = {
        .to = to, .method = METHOD_DRAIN, .cls = RPC_STATEMENT, .timeout_ns = DRAIN_NS};
    if (rpc_call(task, node->rpc, &call, &reply, err))
        return err->code;
    bool is_valid = reply.msg_len == sizeof *last_ts;
    if (is_valid)
        *last_ts = load_le64(reply.msg);
    rpc_reply_done(&reply);
    return is_valid ? 0 : err_set(err, ERR_PROTOCOL_VIOLATION, "the response is malformed");
}

static int drain_one(struct task *task, void *call, uint32_t to, struct err *err)
{
    struct call *c = call;
    struct sql_node *node = c->s->node;
    struct err cause;
    hlc_time last_ts = 0;
    if (to == kv_self(node->kv) ? drain_node(task, node, &last_ts, &cause)
                                : drain_remote_node(task, node, to, &last_ts, &cause)) {
        err_set(err, cause.code, "node %u did not confirm that it has stopped writing: %s", to,
                cause.message);
        return err_hint(err, "The cluster stays demoted. Repeat the switchover, or cancel it.");
    }
    c->last_ts = last_ts > c->last_ts ? last_ts : c->last_ts;
    return 0;
}

/* ---- transitions ---- */

static int refuse_standby(struct err *err)
{
    return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "this cluster is a standby");
}

/* A busy node can miss a few heartbeats, so the check waits for some seconds. */
static int check_nodes(struct task *task, const struct store *store, struct err *err)
{
    uint32_t polls = 0;
    for (uint32_t id = 0; (id = node_set_next(store_nodes(store), id));) {
        while (!store_node_alive(store, id) && polls++ < NODE_POLLS_MAX)
            if (task_sleep(task, NODE_POLL_NS, err))
                return err->code;
        if (store_node_alive(store, id))
            continue;
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "cannot demote the cluster while its node %u is down", id);
        err_detail(err, "Every node must confirm that it has stopped writing.");
        return err_hint(err, "Start the node, or remove it with cairnctl node decommission.");
    }
    return 0;
}

/* Fails unless the archive will have all prepared transactions. */
static int check_prepared(struct call *c, struct err *err)
{
    if (store_level(c->s->node->store) >= BACKUP_PREPARED_LEVEL)
        return prepared_save_missing(c->task, c->s->node, false, err);

    struct prepared_txn_info *list;
    uint32_t count;
    if (prepared_txn_list(c->task, c->s, &c->s->message_arena, &list, &count, err))
        return err->code;
    if (!count)
        return 0;
    err_set(err, ERR_OBJECT_IN_USE,
            "cannot demote the cluster while transaction \"%s\" is prepared", list[0].name);
    return err_hint(err, "Commit or roll back the transactions in pg_prepared_xacts.");
}

static int begin_demotion(struct call *c, struct cluster_role *role, struct err *err)
{
    if (role->kind == CLUSTER_STANDBY)
        return refuse_standby(err);
    c->is_drained = role->kind == CLUSTER_DEMOTED && role->final_ts;
    if (role->kind == CLUSTER_DEMOTED)
        return 0;
    if (check_nodes(c->task, c->s->node->store, err) || check_prepared(c, err))
        return err->code;
    *role = (struct cluster_role){CLUSTER_DEMOTED, role->generation, role->history};
    return 0;
}

/* Draining under the lock on the role keeps an undo from letting writes in meanwhile. */
static int finish_demotion(struct call *c, struct cluster_role *role, struct err *err)
{
    if (role->kind != CLUSTER_DEMOTED)
        return err_set(err, ERR_OBJECT_IN_USE, "another command has undone the demotion");
    if (role->final_ts)
        return 0;
    if (node_fan_out(c->task, "role_drain", store_nodes(c->s->node->store), drain_one, c, err))
        return err->code;
    if (check_prepared(c, err))
        return err_hint(err, "The cluster stays demoted. Cancel the switchover, and finish the "
                             "transactions in pg_prepared_xacts.");
    role->final_ts = c->last_ts;
    return 0;
}

static int hand_over(struct call *c, struct cluster_role *role, struct err *err)
{
    if (role->kind != CLUSTER_DEMOTED || role->final_ts != c->number)
        return err_set(err, ERR_OBJECT_IN_USE, "another command has undone the demotion");
    if (role->is_replaced && strcmp(role->successor, c->successor) != 0) {
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "cannot switch over, because another cluster may have been promoted");
        return err_hint(err, "Let this standby follow the new primary. If there is none, run "
                             "cairnctl standby cancel --force on the old primary first.");
    }
    role->is_replaced = true;
    role->successor = c->successor;
    return 0;
}

static int replace(struct call *c, struct cluster_role *role, struct err *err)
{
    if (c->number && role->generation > c->number)
        return 0;
    if (role->kind == CLUSTER_PRIMARY)
        *role = (struct cluster_role){CLUSTER_DEMOTED, role->generation, role->history};
    role->is_replaced = role->kind == CLUSTER_DEMOTED;
    return 0;
}

/* The archive has a marker, so a node that does not answer cannot renew its write lease (SB12). */
static int drain_replaced(struct call *c, struct cluster_role *role, struct err *err)
{
    struct store *store = c->s->node->store;
    if (!role->is_replaced || role->generation != c->number || role->final_ts)
        return 0;

    bool are_alive = true;
    for (uint32_t id = 0; (id = node_set_next(store_nodes(store), id));)
        are_alive &= store_node_alive(store, id);
    struct err unanswered;
    bool is_drained = are_alive && !node_fan_out(c->task, "role_drain", store_nodes(store),
                                                 drain_one, c, &unanswered);
    if (!is_drained && task_sleep(c->task, (uint64_t)OPTIMIZATION(write_lease_ms) * 1000000, err))
        return err->code;
    if (prepared_save_missing(c->task, c->s->node, true, err))
        return err->code;

    role->final_ts = is_drained ? c->last_ts : hlc_now(store_hlc(store));
    return 0;
}

static int note_applied(struct call *c, struct cluster_role *role, struct err *err)
{
    if (role->is_replaced && role->generation == c->number && role->final_ts && !*role->successor)
        role->successor = c->successor;
    return 0;
}

static int undo_demotion(struct call *c, struct cluster_role *role, struct err *err)
{
    if (role->kind == CLUSTER_STANDBY)
        return refuse_standby(err);
    if (role->is_replaced) {
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "cannot undo the demotion, because a standby may have been promoted");
        return err_hint(err, "Repeat the switchover to finish it. If the standby is lost for "
                             "good, run cairnctl standby cancel --force.");
    }
    if (role->kind == CLUSTER_DEMOTED)
        *role = (struct cluster_role){CLUSTER_PRIMARY, role->generation, role->history};
    return 0;
}

/* The generation skips the standby's, so that its marker does not demote this cluster again. */
static int reinstate(struct call *c, struct cluster_role *role, struct err *err)
{
    if (role->kind == CLUSTER_STANDBY)
        return refuse_standby(err);
    if (role->kind == CLUSTER_DEMOTED)
        *role = (struct cluster_role){CLUSTER_PRIMARY, role->generation + 2, role->history};
    return 0;
}

/* Runs one transaction. It stores even an unchanged role, because an earlier call may have ended
 * before every node knew it. */
static int transact(struct call *c, transition_fn *change, struct err *err)
{
    struct session *s = c->s;
    struct command_result result = {0};
    struct cluster_role role;
    struct ddl d = {.task = c->task, .s = s, .arena = &s->message_arena, .result = &result};
    s->txn.isolation = KV_READ_COMMITTED;
    s->txn.ran_statement = true;
    bool has_failed = ddl_begin(&d, err) || ddl_take_cluster_role(&d, &role, err) ||
                      change(c, &role, err) || ddl_set_cluster_role(&d, &role, err);
    ddl_done(&d);
    return has_failed ? err->code : s->above->routines->end(c->task, s, true, false, err);
}

/* ---- the statement ---- */

static const char *text_argument(const struct ast_func_call *f, uint32_t at)
{
    const struct ast_node *arg = at < ast_count(f->args) ? f->args->items[at] : NULL;
    bool is_text = arg && ast_is(a_const, arg) && ast_to(a_const, arg)->kind == AST_CONST_STRING;
    return is_text ? ast_to(a_const, arg)->text : "";
}

bool role_call_is(const struct ast_node *stmt)
{
    const struct ast_func_call *f = ast_is(call_stmt, stmt) ? ast_to(call_stmt, stmt)->call : NULL;
    return f && ast_count(f->name) == 1 && strcmp(ast_string_at(f->name, 0), "cairn_set_role") == 0;
}

static transition_fn *find_transition(const char *name, const struct call *c, uint32_t arg_count)
{
    enum { CLUSTER_ID_CHARS = 32 };
    bool names_cluster = arg_count == 3 && c->number && strlen(c->successor) == CLUSTER_ID_CHARS;
    if (strcmp(name, "handed over") == 0)
        return names_cluster ? hand_over : NULL;
    if (strcmp(name, "applied") == 0)
        return names_cluster ? note_applied : NULL;
    if (strcmp(name, "replaced") == 0)
        return arg_count == (c->number ? 2 : 1) ? replace : NULL;
    if (strcmp(name, "drained") == 0)
        return arg_count == 2 && c->number ? drain_replaced : NULL;
    return arg_count != 1                    ? NULL
           : strcmp(name, "demoted") == 0    ? begin_demotion
           : strcmp(name, "primary") == 0    ? undo_demotion
           : strcmp(name, "reinstated") == 0 ? reinstate
                                             : NULL;
}

int role_call_run(struct task *task, struct utility_run *u, struct err *err)
{
    const struct ast_func_call *f = ast_to(call_stmt, u->node)->call;
    const char *name = text_argument(f, 0);
    char *end;
    struct call c = {task, u->s, strtoull(text_argument(f, 1), &end, 10), text_argument(f, 2)};
    transition_fn *change = find_transition(name, &c, ast_count(f->args));
    if (!role_is_superuser(&u->s->view, u->s->role_oid))
        return err_set(err, ERR_INSUFFICIENT_PRIVILEGE,
                       "must be superuser to change the role of the cluster");
    if (!change || *end) {
        err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid arguments for cairn_set_role");
        return err_hint(err, "Use cairnctl standby to change the role of the cluster.");
    }
    if (session_forbid_block(u->s, "CALL cairn_set_role()", err) || transact(&c, change, err))
        return err->code;
    struct audit_statement line = {.class = AUDIT_ROLE | AUDIT_DDL,
                                   .command = "SET CLUSTER ROLE",
                                   .text = name,
                                   .len = strlen(name)};
    audit_statement(u->s, &line);
    return change == begin_demotion && !c.is_drained ? transact(&c, finish_demotion, err) : 0;
}
