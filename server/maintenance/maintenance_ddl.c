/* maintenance_ddl.c: runs a change of the catalog in an internal session. */
#include "server/maintenance/maintenance_ddl.h"

#include "server/catalog/node_catalog.h"
#include "server/statement/statement.h"

static int change_in_session(struct task *task, struct session *s, void *arg, struct err *err)
{
    maintenance_ddl_fn **change = arg;
    struct command_result result = {0};
    struct arena arena;
    session_message_begin(task, s, NULL, 0);
    txn_enter(s, false);
    s->txn.isolation = KV_READ_COMMITTED;
    s->txn.read_only = false;
    s->txn.ran_statement = true;
    arena_init(&arena, &s->account);

    struct ddl d = {.task = task, .s = s, .arena = &arena, .result = &result};
    int rc = ddl_begin(&d, err);
    if (!rc)
        rc = (*change)(&d, err);
    ddl_done(&d);

    if (rc)
        txn_abort(task, s);
    else
        rc = txn_commit(task, s, err);
    session_message_end(s, true);
    return rc;
}

static uint32_t find_any_database(struct sql_node *node)
{
    const struct catalog_view view = {.catalog = node_catalog_get(node->catalog, NULL)};
    const struct cat_object *database = catalog_view_next(&view, CLASS_DATABASE, &(uint64_t){0});
    uint32_t oid = database ? database->oid : 0;
    catalog_unref(view.catalog);
    return oid;
}

bool maintenance_ddl_run(struct task *task, struct sql_node *node, maintenance_ddl_fn *change,
                         struct err *failure)
{
    struct err canceled;
    err_clear(failure);
    if (internal_session_call(task, node, find_any_database(node), change_in_session,
                              (void *)&change, failure, &canceled)) {
        err_clear(failure);
        return false;
    }
    return !failure->code;
}
