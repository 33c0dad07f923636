/* tablets.c: at node startup, repairs tables whose tablets do not match the catalog
 * (schema/rows/tablet_fit.h). The repair is an ordinary REINDEX TABLE CONCURRENTLY, which blocks no
 * session if the table turns out to be intact. */
#include "planner/catalog/deparse/system_def.h"
#include "server/catalog/node_catalog.h"
#include "server/schema/rows/tablet_fit.h"
#include "server/statement/statement.h"
#include "server/upgrade/upgrade.h"

enum { LOOK_MS = 50 };

static bool has_changed(struct sql_node *node, const struct cat_object *table)
{
    struct catalog *now = node_catalog_get(node->catalog, NULL);
    const struct cat_object *obj = catalog_find(now, table->oid);
    bool changed = obj && obj->version != table->version;
    catalog_unref(now);
    return changed;
}

static int repair_table(struct task *task, struct sql_node *node, const struct catalog *catalog,
                        const struct cat_object *table, struct err *err)
{
    const struct cat_object *db = catalog_find(catalog, table->db_oid),
                            *schema = catalog_find(catalog, table->namespace_oid);
    struct buf sql = {0};
    struct err failure;
    buf_put_text(&sql, "REINDEX TABLE CONCURRENTLY ");
    system_def_name(&sql, schema ? schema->name : "");
    buf_put_text(&sql, ".");
    system_def_name(&sql, table->name);
    int rc = internal_session_run(task, node, table->db_oid, buf_text(&sql), &failure, err);
    buf_done(&sql);
    if (failure.code)
        log_event(node->log, LOG_ERROR, "table_unfit", LOG_TEXT("database", db ? db->name : ""),
                  LOG_TEXT("table", table->name), LOG_ERR(&failure));
    else if (has_changed(node, table))
        log_event(node->log, LOG_INFO, "table_mended", LOG_TEXT("database", db ? db->name : ""),
                  LOG_TEXT("table", table->name));
    return rc;
}

/* Repairs every table whose tablets do not match the catalog. Sets *behind, and skips the table, if
 * the mismatch may only mean that this node's replicas are lagging. */
static int check_tables(struct task *task, struct sql_node *node, const struct catalog *catalog,
                        bool *behind, struct err *err)
{
    struct arena arena;
    struct tablet_list all;
    arena_init(&arena, NULL);
    int rc = tablet_list_read(task, node, &arena, &all, err);
    *behind = false;
    const struct cat_object *obj;
    for (uint64_t at = 0; !rc && (obj = catalog_next(catalog, &at));) {
        enum fit_trust trust;
        if (!obj->relation || obj->relation->system || !obj->relation->schema ||
            tablet_table_fits(&all, obj->relation, &arena, &trust))
            continue;
        if (trust == TRUST_NONE)
            *behind = true;
        else
            rc = repair_table(task, node, catalog, obj, err);
    }
    arena_done(&arena);
    return rc;
}

int upgrade_tablets(struct task *task, struct sql_node *node, uint32_t patience_ms, bool *behind,
                    struct err *err)
{
    for (uint32_t waited_ms = 0;; waited_ms += LOOK_MS) {
        struct catalog *catalog = node_catalog_get(node->catalog, NULL);
        int rc = check_tables(task, node, catalog, behind, err);
        catalog_unref(catalog);
        if (!rc && *behind && waited_ms < patience_ms)
            rc = task_sleep(task, LOOK_MS * UINT64_C(1000000), err);
        else
            return rc;
        if (rc)
            return rc;
    }
}
