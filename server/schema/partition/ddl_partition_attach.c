/* ddl_partition_attach.c: ATTACH PARTITION. It changes only the catalog and moves no rows. */
#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/deparse/system_def.h"
#include "planner/catalog/not_null.h"
#include "planner/catalog/relation_part.h"
#include "server/schema/common/ddl_batch.h"
#include "server/schema/common/ddl_complete.h"
#include "server/schema/common/ddl_shared_sequence.h"
#include "server/schema/foreign/ddl_foreign_table.h"
#include "server/schema/partition/ddl_inherit.h"
#include "server/schema/rows/ddl_proof.h"

/* ---- checks for becoming a partition ---- */

static uint32_t count_levels_below(const struct ddl *d, const struct cat_object *table)
{
    const struct cat_object *below;
    uint32_t most = 0;
    for (uint64_t at = 0; (below = partition_next(d->view, table, &at));) {
        uint32_t n = 1 + count_levels_below(d, below);
        most = n > most ? n : most;
    }
    return most;
}

static int check_place(const struct ddl *d, const struct cat_object *parent,
                       const struct cat_object *table, struct err *err)
{
    bool temporary = temp_is_schema(d->view, table->namespace_oid);
    uint32_t levels = count_levels_below(d, table);
    for (uint32_t i = 0; d->view->pg_version >= PG_18 && i < table->relation->n_columns; i++)
        if (table->relation->columns[i].identity && !table->relation->columns[i].dropped)
            return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                           "table \"%s\" being attached contains an identity column \"%s\"",
                           table->name, table->relation->columns[i].name);
    if (is_partition(table))
        return err_set(err, ERR_WRONG_OBJECT_TYPE, "\"%s\" is already a partition", table->name);
    if (inherit_is_child(table) || inherit_has_children(d->view, table) || table->relation->of_type)
        return err_set(err, ERR_WRONG_OBJECT_TYPE, "cannot attach %s as partition",
                       inherit_is_child(table)    ? "inheritance child"
                       : table->relation->of_type ? "a typed table"
                                                  : "inheritance parent");
    for (const struct cat_object *up = parent; up; up = partition_parent(d->view, up), levels++)
        if (up->oid == table->oid)
            return err_set(err, ERR_DUPLICATE_TABLE, "circular inheritance not allowed");
    if (levels > PARTITION_DEPTH_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                       "partitions can be nested at most %d levels deep", PARTITION_DEPTH_MAX);
    if (temporary == temp_is_schema(d->view, parent->namespace_oid))
        return 0;
    return err_set(err, ERR_WRONG_OBJECT_TYPE,
                   "cannot attach a %s relation as partition of %s relation \"%s\"",
                   temporary ? "temporary" : "permanent", temporary ? "permanent" : "temporary",
                   parent->name);
}

static int check_column(const struct cat_column *c, const struct cat_object *table, struct err *err)
{
    const struct cat_column *own = cat_column_named(table->relation, c->name);
    if (ddl_inherit_check_column(c, table, err))
        return err->code;
    if (!c->generated_expr && own->generated_expr)
        return err_set(err, ERR_DATATYPE_MISMATCH,
                       "column \"%s\" in child table must not be a generated column", c->name);
    return 0;
}

static int check_shape(const struct cat_object *parent, const struct cat_object *table,
                       struct err *err)
{
    const struct cat_relation *r = parent->relation;
    for (uint32_t i = 0; i < table->relation->n_columns; i++) {
        const struct cat_column *c = &table->relation->columns[i];
        if (c->dropped || cat_column_named(r, c->name))
            continue;
        err_set(err, ERR_DATATYPE_MISMATCH,
                "table \"%s\" contains column \"%s\" not found in parent \"%s\"", table->name,
                c->name, parent->name);
        return err_detail(err, "The new partition may contain only the columns present in parent.");
    }
    for (uint32_t i = 0; i < r->n_columns; i++)
        if (!r->columns[i].dropped && check_column(&r->columns[i], table, err))
            return err->code;
    return 0;
}

static int check_checks(const struct cat_object *parent, const struct cat_object *table,
                        struct err *err)
{
    for (uint32_t i = 0; i < parent->relation->n_constraints; i++) {
        const struct cat_constraint *c = &parent->relation->constraints[i];
        if (c->kind == CONTYPE_CHECK && !partition_match_constraint(parent, c, table))
            return err_set(err, ERR_DATATYPE_MISMATCH, "child table is missing constraint \"%s\"",
                           c->name);
    }
    return 0;
}

/* ---- checking the rows of the table and of the default partition ---- */

int ddl_partition_spell_bound(struct ddl *d, const struct cat_object *parent,
                              const struct cat_texts *bound, const char **sql, struct err *err)
{
    struct buf condition = {0}, text = {0};
    partition_put_condition(d->view, parent, bound, &condition);
    int rc = system_def_expr(d->view, buf_text(&condition), parent->oid, &text, err);
    if (!rc)
        *sql = arena_strdup(d->arena, buf_text(&text));
    buf_done(&condition);
    buf_done(&text);
    return rc;
}

/* Sets *found if a row of `table` or its partitions violates `condition`. Reads only the tables
 * whose constraints do not imply the condition. */
static int find_violation(struct ddl *d, const struct cat_object *table, const char *condition,
                          bool *found, struct err *err)
{
    const struct cat_object *below;
    if (ddl_proof_holds(d, table, condition))
        return 0;
    for (uint64_t at = 0; !*found && (below = partition_next(d->view, table, &at));)
        if (task_check(d->task, err) || find_violation(d, below, condition, found, err))
            return err->code;
    if (is_partitioned(table) || is_foreign_table(table))
        return 0;
    struct buf sql = {0};
    buf_put_text(&sql, "SELECT 1 FROM ");
    system_def_name(&sql, ddl_bound_name(d, table));
    buf_printf(&sql, " WHERE NOT (%s) LIMIT 1", condition);
    d->s->txn.validation_depth = d->s->routine_depth + 1;
    int rc = ddl_find_any_row(d, buf_text(&sql), found, err);
    d->s->txn.validation_depth = 0;
    buf_done(&sql);
    return rc;
}

/* Sets *found if the table `rows`, including its partitions, has a row inside `bound`, or a row
 * outside it if `within` is false. `bound` is a partition bound of `parent`. */
static int find_row(struct ddl *d, const struct cat_object *rows, const struct cat_object *parent,
                    const struct cat_texts *bound, bool within, bool *found, struct err *err)
{
    const char *sql;
    int rc = ddl_partition_spell_bound(d, parent, bound, &sql, err);
    if (rc)
        return rc;
    return find_violation(d, rows, within ? arena_printf(d->arena, "NOT (%s)", sql) : sql, found,
                          err);
}

static int check_rows(struct ddl *d, const struct cat_object *table,
                      const struct cat_object *parent, const struct cat_texts *bound,
                      struct err *err)
{
    bool found = false;
    int rc = 0;
    for (; !rc && !found && parent; parent = partition_parent(d->view, parent)) {
        rc = find_row(d, table, parent, bound, false, &found, err);
        bound = &parent->relation->partition_bound;
    }
    if (rc || !found)
        return rc;
    return err_set(err, ERR_CHECK_VIOLATION,
                   "partition constraint of relation \"%s\" is violated by some row", table->name);
}

/* Locks the table `oid` and all its partitions before their partition constraint becomes stricter.
 * It also blocks writes by sessions that still use the old definition. */
static int lock_for_stricter_bound(struct ddl *d, uint32_t oid, struct err *err)
{
    int rc = ddl_lock_object(d, oid, KV_ACCESS_EXCLUSIVE, err);
    const struct cat_object *table = rc ? NULL : catalog_view_object(d->view, oid), *below;
    if (!table)
        return rc;
    if (d->s->above->check_unused(d->s, table, "ALTER TABLE", err))
        return err->code;
    struct cat_object *copy = cat_object_copy(table);
    rc = ddl_oblige_writers(d, table, copy, err);
    if (rc)
        cat_object_unref(copy);
    else
        rc = ddl_put(d, table, copy, err);
    if (!rc && is_partitioned(table))
        rc = ddl_batch_lock_descendants(d, oid, KV_ACCESS_EXCLUSIVE, err);
    for (uint64_t at = 0; !rc && (below = partition_next(d->view, table, &at));)
        rc = lock_for_stricter_bound(d, below->oid, err);
    return rc;
}

static int check_default_partition(struct ddl *d, const struct cat_object *parent,
                                   const struct cat_texts *bound, struct err *err)
{
    const struct cat_object *rest = partition_default(d->view, parent);
    bool found = false;
    int rc = rest ? lock_for_stricter_bound(d, rest->oid, err) : 0;
    if (!rc && (rest = partition_default(d->view, parent)))
        rc = find_row(d, rest, parent, bound, true, &found, err);
    if (rc || !found)
        return rc;
    return err_set(err, ERR_CHECK_VIOLATION,
                   "updated partition constraint for default partition \"%s\" would be violated by "
                   "some row",
                   rest->name);
}

/* ---- ATTACH and DETACH ---- */

int ddl_partition_put_both(struct ddl *d, const struct cat_object *parent,
                           struct cat_object *take_table, struct err *err)
{
    int rc = ddl_put(d, catalog_view_object(d->view, take_table->oid), take_table, err);
    parent = catalog_view_object(d->view, parent->oid);
    return rc ? rc : ddl_put(d, parent, cat_object_copy(parent), err);
}

int ddl_partition_attach(struct ddl *d, ddl_command *command, uint32_t parent_oid, uint32_t oid,
                         const struct ast_partition_bound *spec, bool is_new, struct err *err)
{
    const struct cat_object *parent = catalog_view_object(d->view, parent_oid),
                            *table = catalog_view_object(d->view, oid);
    struct cat_texts bound;
    if (check_place(d, parent, table, err) || check_shape(parent, table, err) ||
        ddl_foreign_table_check_parent(table, parent, is_new, err) ||
        (!is_new && check_checks(parent, table, err)) ||
        ddl_partition_read_bound(d, parent, table->name, spec, d->arena, &bound, err) ||
        check_default_partition(d, parent, &bound, err))
        return err->code;
    if (!is_new &&
        (lock_for_stricter_bound(d, oid, err) || check_rows(d, table, parent, &bound, err)))
        return err->code;
    struct cat_object *copy = cat_object_copy(catalog_view_object(d->view, oid));
    for (uint32_t i = 0; i < bound.n; i++)
        bound.items[i] = arena_strdup(copy->arena, bound.items[i]);
    bound.items = arena_memdup(copy->arena, bound.items, bound.n * sizeof *bound.items);
    copy->relation->partition_bound = bound;
    copy->relation->had_heirs = false;
    copy->parent_oid = parent_oid;
    if (is_new)
        ddl_complete_copied_keys(d, NULL, copy);
    for (struct cat_column *c = NULL; !is_new && (c = not_null_next(copy, c));)
        c->null_constraint.inherited = not_null_count_parents(d->view, copy, c) > 0;
    if (ddl_partition_put_both(d, parent, copy, err) ||
        ddl_partition_complete(d, command, oid, err))
        return err->code;
    table = catalog_view_object(d->view, oid);
    ddl_shared_sequence_advise(d, table, table->relation->tablespace);
    return ddl_partition_pass_triggers(d, parent_oid, oid, true, err);
}

/* Handles ALTER INDEX ... ATTACH PARTITION. A partition's index corresponds to its parent's index
 * whenever their definitions match, so this only validates and stores nothing. */
static int attach_index(struct ddl *d, const struct ast_range_var *above,
                        const struct ast_range_var *own, struct err *err)
{
    const struct cat_object *tables[2];
    const struct ast_range_var *names[2] = {above, own};
    uint32_t at[2];
    for (int i = 0; i < 2; i++) {
        if (ddl_find_index(d, names[i], KV_SHARE_UPDATE_EXCLUSIVE, &tables[i], &at[i], err))
            return err->code;
        if (!tables[i])
            return ddl_refuse_index(d, names[i], err);
    }
    if (!is_partitioned(tables[0]))
        return err_set(err, ERR_WRONG_OBJECT_TYPE, "\"%s\" is not a partitioned index",
                       above->name);
    bool below = tables[1]->parent_oid == tables[0]->oid;
    if (below && partition_indexes_are_alike(tables[0], at[0], tables[1], at[1]))
        return 0;
    err_set(err, below ? ERR_INVALID_OBJECT_DEFINITION : ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "cannot attach index \"%s\" as a partition of index \"%s\"", own->name, above->name);
    return below ? err_detail(err, "The index definitions do not match.")
                 : err_detail(err, "Index \"%s\" is not an index on any partition of table \"%s\".",
                              own->name, tables[0]->name);
}

int ddl_partition_alter(struct ddl *d, ddl_command *command,
                        const struct ast_alter_table_stmt *stmt, struct err *err)
{
    const struct ast_alter_table_cmd *cmd = ast_to(alter_table_cmd, stmt->cmds->items[0]);
    const struct ast_partition_cmd *what = ast_to(partition_cmd, cmd->def);
    const struct cat_object *parent, *table;
    if (stmt->kind == AST_OBJ_INDEX)
        return attach_index(d, stmt->relation, what->relation, err);
    if (what->concurrent && session_forbid_block(d->s, "ALTER TABLE ... DETACH CONCURRENTLY", err))
        return err->code;
    bool is_exclusive = cmd->kind == AST_AT_DETACH_PARTITION && !what->concurrent;
    enum kv_table_lock mode = is_exclusive ? KV_ACCESS_EXCLUSIVE : KV_SHARE_UPDATE_EXCLUSIVE;
    int rc = ddl_find(d, stmt->relation, "r", mode, stmt->missing_ok, &parent, err);
    if (rc || !parent)
        return rc;
    if (!is_partitioned(parent))
        return err_set(err,
                       d->view->pg_version >= PG_18 ? ERR_WRONG_OBJECT_TYPE
                                                    : ERR_INVALID_OBJECT_DEFINITION,
                       "table \"%s\" is not partitioned", parent->name);
    if (cmd->kind != AST_AT_ATTACH_PARTITION)
        return ddl_partition_detach(d, parent, cmd, err);
    if (ddl_find(d, what->relation, "rf", KV_ACCESS_EXCLUSIVE, false, &table, err))
        return err->code;
    return ddl_partition_attach(d, command, parent->oid, table->oid, what->bound, false, err);
}
