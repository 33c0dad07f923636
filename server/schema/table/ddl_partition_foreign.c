/* ddl_partition_foreign.c: foreign keys that reference a partitioned table. Only the partitioned
 * table lists them, so a statement that writes a partition looks them up in the partition's
 * ancestors. */
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/deparse/system_def.h"
#include "planner/catalog/relation_part.h"
#include "server/query/constraint/foreign.h"
#include "server/schema/common/ddl_batch.h"
#include "server/schema/common/ddl_int.h"

/* Returns whether this transaction has created `table` or raised its schema version. In that case,
 * writers that use the old definition are already blocked. */
static bool has_new_schema_version(const struct ddl *d, const struct cat_object *table)
{
    const struct cat_object *committed = catalog_find(d->view->catalog, table->oid);
    return !committed || committed->relation->schema->version != table->relation->schema->version;
}

int ddl_partition_referenced(struct ddl *d, uint32_t oid, struct err *err)
{
    const struct cat_object *table = catalog_view_object(d->view, oid), *below;
    if (is_partitioned(table) && ddl_batch_lock_descendants(d, oid, KV_SHARE_ROW_EXCLUSIVE, err))
        return err->code;
    for (uint64_t at = 0; (below = partition_next(d->view, table, &at));) {
        uint32_t own = below->oid;
        if (task_check(d->task, err) || ddl_lock_object(d, own, KV_SHARE_ROW_EXCLUSIVE, err))
            return err->code;
        below = catalog_view_object(d->view, own);
        if (!below)
            continue;
        struct cat_object *copy = cat_object_copy(below);
        if (!has_new_schema_version(d, below) && ddl_oblige_writers(d, below, copy, err)) {
            cat_object_unref(copy);
            return err->code;
        }
        if (ddl_put(d, below, copy, err) || ddl_partition_referenced(d, own, err))
            return err->code;
    }
    return 0;
}

static int check_key(struct ddl *d, const struct cat_object *child, const struct cat_constraint *c,
                     const struct cat_object *parent, const struct cat_object *partition,
                     struct err *err)
{
    struct buf sql = {0};
    bool found = false;
    buf_put_text(&sql, "SELECT 1 FROM ONLY ");
    system_def_name(&sql, ddl_bound_name(d, child));
    buf_put_text(&sql, " AS c JOIN ");
    system_def_name(&sql, ddl_bound_name(d, partition));
    for (uint32_t i = 0; i < c->n_columns; i++) {
        const struct cat_column *key = cat_column_at(parent->relation, c->ref_columns[i]);
        const struct cat_column *own = cat_column_at(child->relation, c->columns[i]);
        buf_put_text(&sql, i ? " AND p." : " AS p ON p.");
        system_def_name(&sql, key->name);
        buf_put_text(&sql, c->has_period && i + 1 == c->n_columns ? " && c." : " = c.");
        system_def_name(&sql, own->name);
        buf_put_text(&sql, foreign_cast(own->type_oid, key->type_oid));
    }
    buf_put_text(&sql, " LIMIT 1");
    int rc = ddl_find_any_row(d, buf_text(&sql), &found, err);
    buf_done(&sql);
    if (rc || !found)
        return rc;
    err_set(err, ERR_FOREIGN_KEY_VIOLATION,
            "removing partition \"%s\" violates foreign key constraint \"%s\"", partition->name,
            c->name);
    return err_detail(err, "A key is still referenced from table \"%s\".", child->name);
}

int ddl_partition_check_unreferenced(struct ddl *d, const struct cat_object *partition,
                                     struct err *err)
{
    for (const struct cat_object *up = partition_parent(d->view, partition); up;
         up = partition_parent(d->view, up)) {
        for (uint32_t i = 0; i < up->relation->n_referenced_by; i++) {
            const struct cat_object *child =
                catalog_view_object(d->view, up->relation->referenced_by[i]);
            for (uint32_t k = 0; child && k < child->relation->n_constraints; k++) {
                const struct cat_constraint *c = &child->relation->constraints[k];
                if (c->kind == CONTYPE_FOREIGN && !c->not_enforced && c->ref_table == up->oid &&
                    check_key(d, child, c, up, partition, err))
                    return err->code;
            }
        }
    }
    return 0;
}
