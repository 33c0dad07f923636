/* host_nodes.c: the SQL functions behind cairnctl's subcommands. They change the cluster's
 * membership (membership.md) and version (versioning.md), manage encryption keys, and report a
 * node's status. A command takes effect immediately, even if the calling transaction rolls back. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/json_writer.h"
#include "planner/catalog/tablespace.h"
#include "server/builtin/host_int.h"
#include "server/builtin/host_tablets.h"
#include "server/session/audit.h"
#include "server/status/encryption.h"
#include "server/status/group_tables.h"
#include "server/status/status.h"
#include "storage/placement/controller.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_regions.h"

enum { SPREAD_TRIES = 100, SPREAD_TRY_NS = 50000000 };

static uint8_t verb_of(enum host_func func)
{
    switch (func) {
    case HOST_NODE_DRAIN:
    case HOST_NODE_DRAIN_DRY:
        return ADMIN_DRAIN;
    case HOST_NODE_DECOMMISSION:
    case HOST_NODE_DECOMMISSION_DRY:
        return ADMIN_DECOMMISSION;
    case HOST_NODE_REPLACE:
    case HOST_NODE_REPLACE_DRY:
        return ADMIN_REPLACE;
    default:
        return ADMIN_RECOMMISSION;
    }
}

/* Completes the JSON object begun in `take_json` and makes it the function's result. */
static void answer_outcome(struct host_answer *a, const struct admin_result *outcome,
                           struct buf *take_json)
{
    char cluster[33];
    store_cluster_text(store_cluster_id(a->host->session->node->store), cluster);
    json_printf(take_json, "\"changed\":%s,\"done\":%s,\"text\":\"%s\",\"cluster\":\"%s\"}",
                outcome->changed ? "true" : "false", outcome->done ? "true" : "false",
                outcome->text, cluster);
    answer_buf(a, take_json);
}

/* Writes an audit record for a command that changes the cluster, before the command runs. Dry runs
 * are not recorded. */
static void audit_admin_command(const struct host_answer *a, const char *command, bool is_dry_run)
{
    struct session *s = a->host->session;
    const char *text = s->query ? s->query : "";
    struct audit_statement line = {
        .class = AUDIT_ROLE, .command = command, .text = text, .len = strlen(text)};
    if (!is_dry_run)
        audit_statement(s, &line);
}

/* Sends the command. The controller knows tablespaces only by OID, so a refusal gets the name. */
static int send_order(struct task *task, struct host_answer *a, const struct admin_command *order,
                      struct admin_result *outcome, struct err *err)
{
    if (!controller_send_command(task, a->host->session->node->placement_controller, order, outcome,
                                 err))
        return 0;
    const struct err cause = *err;
    const char *phrase = "the tablespace with OID ", *at = strstr(cause.message, phrase);
    char *rest = NULL;
    uint32_t oid = at ? (uint32_t)strtoul(at + strlen(phrase), &rest, 10) : 0;
    const char *name = oid ? tablespace_name(a->view, oid) : NULL;
    if (!name)
        return cause.code;
    err_set(err, cause.code, "%.*stablespace \"%s\"%s", (int)(at - cause.message), cause.message,
            name, rest);
    return err_hint(err, "%s", cause.hint);
}

static int run_node_command(struct task *task, struct host_answer *a, uint8_t verb, struct err *err)
{
    struct admin_command order = {.verb = verb,
                                  .dry_run = a->n_args > 1 && a->args[1].u.b,
                                  .node.id = (uint32_t)a->args[0].u.i32};
    struct admin_result outcome;
    char command[32];
    snprintf(command, sizeof command, "ALTER NODE %u", order.node.id);
    audit_admin_command(a, command, order.dry_run);
    if (send_order(task, a, &order, &outcome, err))
        return err->code;
    struct buf json = {0};
    json_printf(&json, "{\"node\":%u,", outcome.node);
    answer_outcome(a, &outcome, &json);
    return 0;
}

static int set_replication(struct task *task, struct host_answer *a, struct err *err)
{
    struct admin_command order = {.verb = ADMIN_SET_REPLICATION,
                                  .dry_run = a->n_args > 1 && a->args[1].u.b,
                                  .node.id = (uint32_t)a->args[0].u.i32};
    struct admin_result outcome;
    audit_admin_command(a, "SET REPLICATION FACTOR", order.dry_run);
    if (send_order(task, a, &order, &outcome, err))
        return err->code;
    struct buf json = {0};
    json_printf(&json, "{\"replication_factor\":%u,", order.node.id);
    answer_outcome(a, &outcome, &json);
    return 0;
}

static int explain_balance(struct task *task, struct host_answer *a, bool plans, struct err *err)
{
    struct admin_result outcome;
    struct buf json = {0};
    buf_put_text(&json, "{");
    if (controller_explain(task, a->host->session->node->placement_controller, plans, &outcome,
                           &json, err)) {
        buf_done(&json);
        return err->code;
    }
    answer_outcome(a, &outcome, &json);
    return 0;
}

/* ---- lost groups ---- */

/* Appends the report of recovery_plan_apply as JSON members, with the tables of each group. */
static void put_recovery_plan(struct task *task, struct sql_node *node,
                              const struct catalog_view *view, const struct buf *report,
                              struct buf *json)
{
    struct buf_reader in = buf_reader_of(report->data, report->len);
    unsigned long long plan = buf_take_le64(&in);
    if (plan)
        json_printf(json, "\"plan\":\"%016llx\",", plan);
    buf_put_text(json, "\"groups\":[");
    for (uint32_t i = 0; !in.bad && buf_reader_left(&in); i++) {
        size_t len;
        uint32_t group = buf_take_le32(&in);
        const uint8_t *members = buf_take_sized(&in, &len);
        if (!members)
            break;
        json_printf(json, "%s{\"id\":%u,%.*s,\"tables\":", i ? "," : "", group, (int)len, members);
        group_tables_put(task, node, group, json);
        const char *tablespace = tablespace_name(view, store_group_tablespace(node->store, group));
        if (tablespace)
            json_put_member(json, "tablespace", tablespace);
        buf_put_u8(json, '}');
    }
    buf_put_text(json, "],");
}

static int recover_groups(struct task *task, struct host_answer *a, struct err *err)
{
    struct session *s = a->host->session;
    const struct cat_object *role = catalog_view_object(a->view, s->role_oid);
    const char *confirm = arg_text(a, 1);
    struct admin_command order = {.verb = a->args[2].u.b ? ADMIN_RECOVER_EMPTY : ADMIN_RECOVER,
                                  .dry_run = !*confirm,
                                  .node.id = (uint32_t)a->args[0].u.i32,
                                  .node.nonce = strtoull(confirm, NULL, 16)};
    struct admin_result outcome;
    struct buf report = {0}, json = {0};
    if (!role || !role->role || !role->role->superuser)
        return err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "must be superuser to recover a group");
    if (*confirm && (strlen(confirm) != 16 || strspn(confirm, "0123456789abcdef") != 16))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "the ID of a recovery plan has 16 hexadecimal digits");
    audit_admin_command(a, "RECOVER GROUP", order.dry_run);
    int rc =
        controller_recover(task, s->node->placement_controller, &order, &outcome, &report, err);
    if (!rc) {
        buf_put_text(&json, "{");
        put_recovery_plan(task, s->node, a->view, &report, &json);
        answer_outcome(a, &outcome, &json);
    }
    buf_done(&report);
    return rc;
}

/* ---- upgrades ---- */

static void answer_levels(struct host_answer *a, const struct admin_result *outcome)
{
    struct sql_node *node = a->host->session->node;
    struct buf json = {0};
    json_printf(&json, "{\"level\":%u,\"nodes\":[", store_level(node->store));
    for (uint32_t id = 0, i = 0; (id = node_set_next(store_nodes(node->store), id)); i++)
        json_printf(&json, "%s{\"id\":%u,\"alive\":%s,\"level\":%u}", i ? "," : "", id,
                    store_node_alive(node->store, id) ? "true" : "false",
                    rpc_version_of(node->rpc, id).level);
    buf_put_text(&json, "],");
    answer_outcome(a, outcome, &json);
}

/* Finalizes an upgrade. It then waits up to five seconds for all nodes to learn the new cluster
 * version, because the next statement may depend on it. */
static int finalize(struct task *task, struct host_answer *a, struct err *err)
{
    struct session *s = a->host->session;
    const struct cat_object *role = catalog_view_object(a->view, s->role_oid);
    struct admin_command order = {.verb = ADMIN_FINALIZE, .dry_run = a->n_args && a->args[0].u.b};
    struct admin_result outcome;
    if (!role || !role->role || !role->role->superuser)
        return err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "must be superuser to finalize an upgrade");
    audit_admin_command(a, "FINALIZE UPGRADE", order.dry_run);
    if (controller_send_command(task, s->node->placement_controller, &order, &outcome, err))
        return err->code;
    bool changed = outcome.changed;
    for (int i = 0; !order.dry_run && !outcome.done && i < SPREAD_TRIES; i++)
        if (task_sleep(task, SPREAD_TRY_NS, err) ||
            controller_send_command(task, s->node->placement_controller, &order, &outcome, err))
            return err->code;
    outcome.changed = changed;
    answer_levels(a, &outcome);
    return 0;
}

/* Reports the state of an upgrade. The result has done = true if nothing prevents finalizing it. */
static int check_upgrade(struct task *task, struct host_answer *a, struct err *err)
{
    struct sql_node *node = a->host->session->node;
    struct admin_command order = {.verb = ADMIN_FINALIZE, .dry_run = true};
    struct admin_result outcome = {0};
    int rc = controller_send_command(task, node->placement_controller, &order, &outcome, err);
    if (rc && rc != ERR_OBJECT_NOT_IN_PREREQUISITE_STATE)
        return rc;
    if (rc)
        snprintf(outcome.text, sizeof outcome.text, "%.200s", err->message);
    else if (outcome.changed)
        snprintf(outcome.text, sizeof outcome.text,
                 "every node is upgraded; a downgrade to a release that supports cluster version "
                 "%u is possible until you run: cairnctl upgrade finalize",
                 store_level(node->store));
    err_clear(err);
    outcome.changed = false;
    outcome.done = !rc;
    answer_levels(a, &outcome);
    return 0;
}

/* ---- encryption keys ---- */

static int run_encryption_command(struct task *task, struct host_answer *a,
                                  enum encryption_verb verb, struct err *err)
{
    struct session *s = a->host->session;
    const struct cat_object *role = catalog_view_object(a->view, s->role_oid);
    struct encryption_outcome done;
    struct buf json = {0};
    if (!role || !role->role || !role->role->superuser)
        return err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "must be superuser to manage encryption");
    if (verb != ENCRYPTION_STATUS)
        audit_admin_command(a, verb == ENCRYPTION_ROTATE ? "ROTATE KEY" : "REWRITE STORE",
                            a->n_args && a->args[0].u.b);
    buf_put_text(&json, "{");
    if (encryption_run_command(task, s->node, verb, a->n_args && a->args[0].u.b, &done, &json,
                               err)) {
        buf_done(&json);
        return err->code;
    }
    struct admin_result outcome = {.changed = done.changed, .done = done.done};
    snprintf(outcome.text, sizeof outcome.text, "%s", done.text);
    answer_outcome(a, &outcome, &json);
    return 0;
}

/* ---- status ---- */

struct status_call {
    struct sql_node *node;
    struct buf json;
};

static void ask_status(struct task *task, void *arg)
{
    struct status_call *call = arg;
    status_put(task, call->node, &call->json);
}

int host_nodes_call(struct task *task, struct host_answer *a, enum host_func func, struct err *err)
{
    struct status_call status = {.node = a->host->session->node};
    if (bug_if(!status.node->placement_controller, err))
        return err->code;
    switch (func) {
    case HOST_UPGRADE_FINALIZE:
    case HOST_UPGRADE_FINALIZE_DRY:
        return finalize(task, a, err);
    case HOST_UPGRADE_CHECK:
        return check_upgrade(task, a, err);
    case HOST_REBALANCE_STATUS:
    case HOST_REBALANCE_PLAN:
        return explain_balance(task, a, func == HOST_REBALANCE_PLAN, err);
    case HOST_REPLICATION_SET:
    case HOST_REPLICATION_SET_DRY:
        return set_replication(task, a, err);
    case HOST_GROUP_RECOVER:
        return recover_groups(task, a, err);
    case HOST_TABLET_SPLIT ... HOST_TABLET_MOVE:
        audit_admin_command(a, "ALTER TABLET", false);
        return host_tablets_call(task, a, func, err);
    case HOST_ENCRYPTION_STATUS:
        return run_encryption_command(task, a, ENCRYPTION_STATUS, err);
    case HOST_ENCRYPTION_ROTATE:
        return run_encryption_command(task, a, ENCRYPTION_ROTATE, err);
    case HOST_ENCRYPTION_REWRITE:
        return run_encryption_command(task, a, ENCRYPTION_REWRITE, err);
    case HOST_STATUS:
        core_call(task, status.node->runtime->cores[0], TASK_BACKGROUND, ask_status, &status);
        answer_buf(a, &status.json);
        return 0;
    default:
        return run_node_command(task, a, verb_of(func), err);
    }
}
