/* reshard_statement.c: the conditions and the text of automatic ALTER TABLE statements. */
#include "server/maintenance/reshard_statement.h"

#include "planner/catalog/deparse/system_def.h"
#include "server/maintenance/cluster_calm.h"
#include "server/session/session.h"
#include "server/session/session_standby.h"
#include "storage/placement/controller.h"

enum {
    /* The free disk space that resharding requires per byte of the table, for a second copy and its
     * compactions. */
    ROOM_PER_BYTE = 3,
};

bool reshard_statement_may_run(const struct sql_node *sql)
{
    return !sql_node_is_in_recovery(sql) && !cluster_calm_find_obstacle(sql);
}

uint64_t reshard_statement_weigh(struct kv *kv, const struct cat_relation *r)
{
    uint64_t rows, sum, bytes;
    kv_size_est(kv, r->schema, &rows, &sum);
    for (const struct cat_index *x = r->indexes; x < r->indexes + r->n_indexes; x++) {
        if (x->primary || !x->schema)
            continue;
        kv_size_est(kv, x->schema, &rows, &bytes);
        sum += bytes;
    }
    return sum;
}

int reshard_statement_check_room(const struct sql_node *node, uint64_t bytes, struct err *err)
{
    if (controller_free_capacity(node->placement_controller) / ROOM_PER_BYTE >= bytes)
        return 0;
    return err_set(err, ERR_DISK_FULL,
                   "a node does not have enough disk space for a second copy of the table");
}

static void put_table_name(struct buf *sql, const struct catalog_view *view,
                           const struct cat_object *table)
{
    system_def_name(sql, catalog_view_namespace_name(view, table->namespace_oid));
    buf_put_text(sql, ".");
    system_def_name(sql, table->name);
}

/* Appends `text` as a string constant. */
static void put_string(struct buf *sql, const char *text)
{
    buf_put_text(sql, "E'");
    for (; *text; text++) {
        if (*text == '\'' || *text == '\\')
            buf_put(sql, text, 1);
        buf_put(sql, text, 1);
    }
    buf_put_text(sql, "'");
}

void reshard_statement_begin(struct buf *sql, const struct catalog_view *view,
                             const struct cat_object *table)
{
    buf_put_text(sql, "ALTER TABLE ");
    put_table_name(sql, view, table);
}

void reshard_statement_put_distribution(struct buf *sql, const struct catalog_view *view,
                                        const struct cat_column *column,
                                        const struct cat_object *with)
{
    struct buf name = {0};
    buf_put_text(sql, "distribute_by = ");
    put_string(sql, column->name);
    if (!with)
        return;
    put_table_name(&name, view, with);
    buf_put_text(sql, ", colocate_with = ");
    put_string(sql, buf_text(&name));
    buf_done(&name);
}
