/* maintenance_ddl.c: runs a change of the catalog in an internal session. */
#include "server/maintenance/maintenance_ddl.h"

#include "server/catalog/node_catalog.h"
#include "server/lock/object_lock.h"
#include "server/statement/statement.h"

/* Statements may queue behind its request for a lock. */
enum { LOCK_WAIT_MS = 900 };

struct change {
    maintenance_ddl_fn *fn;
    uint32_t oid;
};

static int change_in_session(struct task *task, struct session *s, void *arg, struct err *err)
{
    const struct change *change = arg;
    struct command_result result = {0};
    struct arena arena;
    session_message_begin(task, s, NULL, 0);
    txn_enter(s, false);
    s->txn.isolation = KV_READ_COMMITTED;
    s->txn.read_only = false;
    s->txn.ran_statement = true;
    object_locks_need(s)->patience_ms = LOCK_WAIT_MS;
    arena_init(&arena, &s->account);

    struct ddl d = {.task = task, .s = s, .arena = &arena, .result = &result};
    int rc = ddl_begin(&d, err);
    if (!rc)
        rc = change->fn(&d, change->oid, err);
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

bool maintenance_ddl_run(struct task *task, struct sql_node *node, const struct cat_object *object,
                         maintenance_ddl_fn *fn, struct err *failure)
{
    struct change change = {fn, object ? object->oid : 0};
    uint32_t db_oid = object && object->db_oid ? object->db_oid : find_any_database(node);
    struct err canceled;
    err_clear(failure);
    if (internal_session_call(task, node, db_oid, change_in_session, &change, failure, &canceled)) {
        err_clear(failure);
        return false;
    }
    return !failure->code;
}
