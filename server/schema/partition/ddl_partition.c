/* ddl_partition.c: wraps DDL commands for partitioned and inherited tables, and creates partitioned
 * tables and partitions. */
#include "server/schema/partition/ddl_partition.h"

#include <string.h>

#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/index_kind.h"
#include "planner/catalog/tablespace.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/common/ddl_batch.h"
#include "server/schema/common/ddl_virtual.h"
#include "server/schema/foreign/ddl_foreign_table.h"
#include "server/schema/partition/ddl_inherit.h"
#include "server/schema/partition/ddl_inherit_not_null.h"
#include "server/schema/partition/ddl_typed.h"
#include "server/schema/rows/ddl_distribution.h"

/* ---- CREATE TABLE ---- */

static struct ast_def_elem *make_option(struct ddl *d, const char *name)
{
    struct ast_def_elem *e = ast_new(d->arena, def_elem);
    e->name = name;
    e->action = AST_DEF_ADD;
    return e;
}

/* Applies `column WITH OPTIONS ...` to the column copied from the parent. Its constraints are added
 * to the parent's, and its default replaces the parent's. */
static int add_options(struct ddl *d, struct ast_list *columns,
                       const struct ast_column_def *options, struct err *err)
{
    struct ast_column_def *def = NULL;
    struct ast_list *kept = NULL;
    bool has_default = false, has_expression = false, inherits_expression = false;
    for (uint32_t i = 0; i < ast_count(columns) && ast_is(column_def, columns->items[i]); i++)
        if (strcmp(ast_to(column_def, columns->items[i])->name, options->name) == 0)
            def = ast_to(column_def, columns->items[i]);
    if (!def)
        return err_set(err, ERR_UNDEFINED_COLUMN, "column \"%s\" does not exist", options->name);
    for (uint32_t i = 0; i < ast_count(def->constraints); i++)
        inherits_expression |=
            ast_to(constraint, def->constraints->items[i])->kind == AST_CONSTR_GENERATED;
    for (uint32_t i = 0; i < ast_count(options->constraints); i++) {
        kept = ast_list_add(d->arena, kept, options->constraints->items[i]);
        enum ast_constraint_kind kind = ast_to(constraint, kept->items[i])->kind;
        has_default |= kind == AST_CONSTR_DEFAULT;
        has_expression |= kind == AST_CONSTR_GENERATED;
        if ((has_expression && !inherits_expression) || kind == AST_CONSTR_IDENTITY)
            return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                           "%s columns are not supported on partitions and typed tables",
                           kind == AST_CONSTR_IDENTITY ? "identity" : "generated");
    }
    if ((has_expression || d->view->pg_version >= PG_18) &&
        ddl_virtual_check_override(def, options, err))
        return err->code;
    for (uint32_t i = 0; i < ast_count(def->constraints); i++) {
        enum ast_constraint_kind kind = ast_to(constraint, def->constraints->items[i])->kind;
        if (!(has_default && kind == AST_CONSTR_DEFAULT) &&
            !(has_expression && kind == AST_CONSTR_GENERATED))
            kept = ast_list_add(d->arena, kept, def->constraints->items[i]);
    }
    def->constraints = kept;
    return 0;
}

/* Removes from `elements` the check constraint that was copied from the parent, if the new
 * partition declares its own check `own` with the same name. The two definitions are compared
 * later, when the table is attached. */
static void forget_check(struct ast_list *elements, const struct ast_constraint *own)
{
    for (uint32_t i = 0; own->kind == AST_CONSTR_CHECK && own->name && i < ast_count(elements);
         i++) {
        const struct ast_constraint *c = ast_to(constraint, elements->items[i]);
        if (ast_is(constraint, elements->items[i]) && c->name && strcmp(c->name, own->name) == 0)
            elements->items[i--] = elements->items[--elements->count];
    }
}

int ddl_partition_add_own(struct ddl *d, struct ast_list **elements, const struct ast_list *own,
                          struct err *err)
{
    for (uint32_t i = 0; i < ast_count(own); i++)
        if (ast_is(constraint, own->items[i]))
            forget_check(*elements, ast_to(constraint, own->items[i]));
    for (uint32_t i = 0; i < ast_count(own); i++) {
        const struct ast_column_def *def = ast_to(column_def, own->items[i]);
        if (!ast_is(column_def, own->items[i])) {
            *elements = ast_list_add(d->arena, *elements, own->items[i]);
            continue;
        }
        for (uint32_t k = 0; k < i; k++)
            if (ast_is(column_def, own->items[k]) &&
                strcmp(ast_to(column_def, own->items[k])->name, def->name) == 0)
                return err_set(err, ERR_DUPLICATE_COLUMN, "column \"%s\" specified more than once",
                               def->name);
        if (add_options(d, *elements, def, err))
            return err->code;
    }
    return 0;
}

/* Copies the parent's `tablets` option into the CREATE TABLE statement of a partition, unless the
 * statement sets that option or `colocate_with` itself. */
static void take_tablets(struct ddl *d, const struct cat_object *parent,
                         struct ast_create_stmt *stmt)
{
    const struct cat_relation *r = parent->relation;
    const char *tablets = cat_option_value(r->options, r->n_options, "tablets");
    if (!tablets || ddl_find_option(stmt->options, "tablets") ||
        ddl_find_option(stmt->options, "colocate_with"))
        return;

    struct ast_a_const *number = ast_new(d->arena, a_const);
    struct ast_def_elem *e = make_option(d, "tablets");
    number->kind = AST_CONST_STRING;
    number->text = tablets;
    e->arg = &number->node;
    stmt->options = ast_list_add(d->arena, stmt->options, e);
}

/* Expands PARTITION OF into the parent's columns, checks and keys. Locks the parent and returns it
 * in *parent. */
static int expand_partition_of(struct ddl *d, struct ast_range_var *of,
                               struct ast_create_stmt *stmt, const struct cat_object **parent,
                               struct err *err)
{
    struct ast_list *elements;
    if (ddl_find(d, of, "r", KV_ACCESS_EXCLUSIVE, false, parent, err))
        return err->code;
    if (!is_partitioned(*parent))
        return err_set(err, ERR_INVALID_OBJECT_DEFINITION, "\"%s\" is not partitioned",
                       (*parent)->name);
    if (ddl_like_all(d, of, !stmt->server, &elements, err))
        return err->code;
    if (ddl_partition_add_own(d, &elements, stmt->elements, err))
        return err->code;
    stmt->elements = elements;
    if (stmt->server)
        return 0;
    if (!stmt->tablespace && tablespace_shown(d->view, *parent))
        stmt->tablespace = tablespace_name(d->view, (*parent)->relation->tablespace);
    if (!ddl_distribution_inherit(d, *parent, stmt))
        take_tablets(d, *parent, stmt);
    return 0;
}

static int put_key(struct ddl *d, const struct cat_object *table,
                   const struct ast_partition_spec *spec, struct err *err)
{
    struct cat_object *copy = cat_object_copy(table);
    return ddl_put_unless(ddl_partition_set_key(d, copy, spec, err), d, table, copy, err);
}

static int create_table(struct ddl *d, ddl_command *command, const struct ast_create_stmt *stmt,
                        struct err *err)
{
    struct ast_create_stmt plain = *stmt;
    const struct cat_object *parent = NULL;
    uint32_t ns;
    plain.partition_of = NULL;
    plain.partition_by = NULL;
    if (stmt->partition_by && stmt->relation->persistence == AST_UNLOGGED &&
        d->view->pg_version >= PG_18)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "partitioned tables cannot be unlogged");
    if (ddl_namespace_for(d, stmt->relation, &ns, err))
        return err->code;
    /* Let the ordinary CREATE TABLE report that the name is taken. */
    if (ddl_name_taken(d, ns, stmt->relation->name))
        return command(d, &plain.node, err);
    int rc =
        stmt->partition_of ? expand_partition_of(d, stmt->partition_of, &plain, &parent, err) : 0;
    if (rc || (rc = command(d, &plain.node, err)))
        return rc;
    const struct cat_object *table =
        catalog_view_named(d->view, CLASS_RELATION, ns, stmt->relation->name);
    if (bug_if(!table, err) || (stmt->partition_by && put_key(d, table, stmt->partition_by, err)))
        return err->code;
    return parent
               ? ddl_partition_attach(d, command, parent->oid, table->oid, stmt->bound, true, err)
               : 0;
}

/* ---- statements that change one table ---- */

static bool is_partition_cmd(const struct ast_node *stmt)
{
    const struct ast_list *cmds =
        ast_is(alter_table_stmt, stmt) ? ast_to(alter_table_stmt, stmt)->cmds : NULL;
    return ast_count(cmds) && ast_is(partition_cmd, ast_to(alter_table_cmd, cmds->items[0])->def);
}

static const struct ast_range_var *changed_by(const struct ast_node *stmt)
{
    return ast_is(alter_table_stmt, stmt) ? ast_to(alter_table_stmt, stmt)->relation
           : ast_is(index_stmt, stmt)     ? ast_to(index_stmt, stmt)->relation
           : ast_is(rename_stmt, stmt)    ? ast_to(rename_stmt, stmt)->relation
                                          : NULL;
}

/* Returns the kind of the table's constraint that the command drops, or 0. */
static char dropped_kind(const struct cat_object *table, const struct ast_alter_table_cmd *cmd)
{
    const struct cat_constraint *c = cat_constraint_named(table, cmd->name);
    return c && cmd->kind == AST_AT_DROP_CONSTRAINT ? c->kind : 0;
}

static bool drops_constraint(const struct cat_object *table, const struct ast_node *stmt)
{
    const struct ast_list *cmds =
        ast_is(alter_table_stmt, stmt) ? ast_to(alter_table_stmt, stmt)->cmds : NULL;
    for (uint32_t i = 0; i < ast_count(cmds); i++)
        if (dropped_kind(table, ast_to(alter_table_cmd, cmds->items[i])))
            return true;
    return false;
}

/* Returns whether `stmt` may change a partitioned table without changing its partitions, as with
 * ONLY. This holds for defaults, for example, and for indexes that are later attached one partition
 * at a time. */
static bool is_allowed_with_only(const struct ddl *d, const struct cat_object *table,
                                 const struct ast_node *stmt)
{
    if (!ast_is(alter_table_stmt, stmt))
        return !ast_is(rename_stmt, stmt) || !ast_to(rename_stmt, stmt)->sub_name;
    const struct ast_list *cmds = ast_to(alter_table_stmt, stmt)->cmds;
    for (uint32_t i = 0; i < ast_count(cmds); i++) {
        const struct ast_alter_table_cmd *cmd = ast_to(alter_table_cmd, cmds->items[i]);
        enum ast_constraint_kind added = cmd->kind == AST_AT_ADD_CONSTRAINT
                                             ? ast_to(constraint, cmd->def)->kind
                                             : AST_CONSTR_PRIMARY;
        if (added == AST_CONSTR_CHECK || added == AST_CONSTR_FOREIGN ||
            cmd->kind == AST_AT_ADD_COLUMN || cmd->kind == AST_AT_DROP_COLUMN ||
            cmd->kind == AST_AT_ALTER_TYPE ||
            (d->view->pg_version < PG_18 &&
             (cmd->kind == AST_AT_DROP_NOT_NULL || dropped_kind(table, cmd) == 'c')))
            return false;
    }
    return true;
}

/* Returns whether every NOT NULL column of `table` is also NOT NULL in its partitions. Adding a
 * primary key with ONLY requires this. */
static bool is_not_null_below(const struct ddl *d, const struct cat_object *table)
{
    const struct cat_object *below;
    for (uint64_t at = 0; (below = partition_next(d->view, table, &at));) {
        for (uint32_t i = 0; i < table->relation->n_columns; i++) {
            const struct cat_column *c = &table->relation->columns[i],
                                    *own = cat_column_named(below->relation, c->name);
            if (not_null_is_enforced(c) && own &&
                (!not_null_is_inheritable(own) || (c->not_null && !own->not_null)))
                return false;
        }
    }
    return true;
}

/* Validates and propagates the change that `stmt` made to the table `old`. Restarts the statement
 * if `old` was already outdated when the statement got its lock. */
static int finish_alter(struct ddl *d, ddl_command *command, const struct cat_object *old,
                        bool only, const struct ast_node *stmt, struct err *err)
{
    const struct cat_object *locked = catalog_find(d->view->catalog, old->oid);
    uint64_t at = 0;
    if (locked && locked->version > old->version)
        return ddl_again(d, old->name, err);
    if (only && ddl_inherit_not_null_all(d, old, NOT_NULL_MAKE_LOCAL, err))
        return err->code;
    if (!is_partitioned(old) && !is_partition(old)) {
        int rc = only ? 0 : ddl_partition_propagate(d, command, old, stmt, err);
        return rc ? rc : ddl_inherit_finish_alter(d, old, only, err);
    }
    if (only && partition_next(d->view, old, &at) &&
        (!is_allowed_with_only(d, old, stmt) ||
         !is_not_null_below(d, catalog_view_object(d->view, old->oid)))) {
        err_set(err, ERR_INVALID_TABLE_DEFINITION, "the partitions of \"%s\" must be changed too",
                old->name);
        return err_hint(err, "Do not specify the ONLY keyword.");
    }
    int rc = ddl_partition_check_kept(d, old, err);
    if (!rc && only && drops_constraint(old, stmt))
        return ddl_partition_propagate_drops(d, command, old, err);
    return rc || only ? rc : ddl_partition_propagate(d, command, old, stmt, err);
}

static bool is_in_tree(const struct cat_object *table)
{
    return is_partitioned(table) || is_partition(table) || inherit_is_child(table) ||
           (table && table->relation && table->relation->had_heirs);
}

/* A column stops being generated only in a whole hierarchy at once. */
static int check_dropped_expressions(struct ddl *d, const struct cat_object *table,
                                     const struct ast_alter_table_stmt *stmt, struct err *err)
{
    for (uint32_t i = 0; i < ast_count(stmt->cmds); i++) {
        const struct ast_alter_table_cmd *cmd = ast_to(alter_table_cmd, stmt->cmds->items[i]);
        uint64_t at = 0;
        if (cmd->kind != AST_AT_DROP_EXPRESSION)
            continue;
        if (stmt->relation->only && inherit_next(d->view, table, &at))
            return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                           "ALTER TABLE / DROP EXPRESSION must be applied to child tables too");
        if (inherit_count_column(d->view, table, cmd->name))
            return err_set(err, ERR_INVALID_TABLE_DEFINITION,
                           "cannot drop generation expression from inherited column");
    }
    return 0;
}

/* Returns whether a table inherits the column from a parent outside `family`. */
static bool has_other_origin(const struct ddl *d, const struct cat_object *table, const char *name,
                             const struct cat_object *const *family, uint32_t count)
{
    uint32_t inside_count = 0;
    if (table->relation->n_parents < 2)
        return false;
    for (uint32_t i = 0; i < count; i++)
        inside_count += inherits_from(table, family[i]->oid);
    return inherit_count_column(d->view, table, name) > inside_count;
}

/* Foreign keys that reference a partitioned table are validated only if that table is altered. */
static int check_key_is_own(const struct ddl *d, const struct cat_object *table, const char *name,
                            struct err *err)
{
    for (const struct cat_object *above = table; (above = partition_parent(d->view, above));) {
        const struct cat_relation *r = above->relation;
        const struct cat_column *c = cat_column_named(r, name);
        for (uint32_t i = 0; c && c->generated_expr && r->n_referenced_by && i < r->n_indexes; i++)
            if (r->indexes[i].unique && index_uses(&r->indexes[i], c->attnum))
                return err_set(
                    err, ERR_DEPENDENT_OBJECTS_STILL_EXIST,
                    "cannot rewrite column \"%s\" of a partition because index %s requires it",
                    name, r->indexes[i].name);
    }
    return 0;
}

/* A column is converted only in a whole hierarchy at once, even if its type stays the same. */
static int check_retyped_columns(struct ddl *d, const struct cat_object *table,
                                 const struct ast_alter_table_stmt *stmt, struct err *err)
{
    for (uint32_t i = 0; i < ast_count(stmt->cmds); i++) {
        const struct ast_alter_table_cmd *cmd = ast_to(alter_table_cmd, stmt->cmds->items[i]);
        const struct cat_object **family;
        if (cmd->kind == AST_AT_SET_EXPRESSION && check_key_is_own(d, table, cmd->name, err))
            return err->code;
        if (cmd->kind != AST_AT_ALTER_TYPE || !cat_column_named(table->relation, cmd->name))
            continue;
        if (inherit_count_column(d->view, table, cmd->name))
            return err_set(err, ERR_INVALID_TABLE_DEFINITION,
                           "cannot alter inherited column \"%s\"", cmd->name);
        uint32_t count = inherit_family(d->view, table, d->arena, &family);
        if (stmt->relation->only && count > 1)
            return err_set(err, ERR_INVALID_TABLE_DEFINITION,
                           "type of inherited column \"%s\" must be changed in child tables too",
                           cmd->name);
        for (uint32_t k = 1; k < count; k++)
            if (has_other_origin(d, family[k], cmd->name, family, count))
                return err_set(err, ERR_INVALID_TABLE_DEFINITION,
                               "cannot alter inherited column \"%s\" of relation \"%s\"", cmd->name,
                               family[k]->name);
    }
    return 0;
}

static int change_table(struct ddl *d, ddl_command *command, const struct ast_range_var *rv,
                        const struct ast_node *stmt, struct err *err)
{
    const struct cat_object *old = catalog_view_relation(d->view, rv->schema, rv->name);
    if (!is_in_tree(old)) {
        int rc = command(d, stmt, err);
        /* Restart if the table became part of a hierarchy while the statement waited for its lock.
         */
        if (rc || !old || !is_in_tree(catalog_find(d->view->catalog, old->oid)) ||
            catalog_find(d->view->catalog, old->oid)->version <= old->version)
            return rc;
        return ddl_again(d, old->name, err);
    }
    if (is_partitioned(old) && ast_is(index_stmt, stmt) && ast_to(index_stmt, stmt)->concurrent)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "cannot create index on partitioned table \"%s\" concurrently", old->name);
    if (ast_is(alter_table_stmt, stmt) &&
        (check_dropped_expressions(d, old, ast_to(alter_table_stmt, stmt), err) ||
         check_retyped_columns(d, old, ast_to(alter_table_stmt, stmt), err)))
        return err->code;
    int rc = command(d, ast_copy(d->arena, stmt), err);
    return rc ? rc : finish_alter(d, command, old, rv->only, stmt, err);
}

/* Fails if the parent of `table` requires the index at position `at`. */
static int check_index_is_own(struct ddl *d, const struct cat_object *table, uint32_t at,
                              struct err *err)
{
    const struct cat_object *parent = partition_parent(d->view, table);
    const struct cat_index *own = &table->relation->indexes[at],
                           *above = parent ? partition_match_index(table, own, parent) : NULL;
    if (!above)
        return 0;
    err_set(err, ERR_DEPENDENT_OBJECTS_STILL_EXIST,
            "cannot drop index %s because index %s requires it", own->name, above->name);
    return err_hint(err, "You can drop index %s instead.", above->name);
}

static int drop_indexes(struct ddl *d, ddl_command *command, const struct ast_drop_stmt *stmt,
                        struct err *err)
{
    uint32_t n = ast_count(stmt->objects), at;
    const struct cat_object **tables = arena_array(d->arena, const struct cat_object *, n + 1);
    for (uint32_t i = 0; i < n; i++) {
        const struct ast_node *name = stmt->objects->items[i];
        const struct ast_list *parts = ast_is(node_list, name) ? ast_to(node_list, name)->items : 0;
        uint32_t k = ast_count(parts);
        tables[i] = k ? catalog_view_index(d->view, k > 1 ? ast_string_at(parts, k - 2) : NULL,
                                           ast_string_at(parts, k - 1), &at)
                      : NULL;
        if (stmt->concurrent && is_partitioned(tables[i]))
            return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                           "cannot drop partitioned index \"%s\" concurrently",
                           ast_string_at(parts, k - 1));
        if (stmt->concurrent && tables[i] && check_index_is_own(d, tables[i], at, err))
            return err->code;
    }
    int rc = command(d, &stmt->node, err);
    for (uint32_t i = 0; !rc && i < n; i++)
        if (is_in_tree(tables[i]))
            rc = finish_alter(d, command, tables[i], false, &stmt->node, err);
    return rc;
}

/* ---- statements on lists of tables ---- */

/* Locks all partitions or descendants of the table `rv` and adds their names to *names. The table
 * is locked first, so that none can be added meanwhile. */
static int add_below(struct ddl *d, const struct ast_range_var *rv, enum kv_table_lock mode,
                     struct ast_list **names, struct err *err)
{
    const struct cat_object *table = catalog_view_relation(d->view, rv->schema, rv->name), **family;
    uint32_t n = 0, n_locks;
    if (rv->only || !(is_partitioned(table) || inherit_has_children(d->view, table)))
        return 0;
    if (ddl_find_for(d, rv, "rf", mode, false, ddl_needs_of(d, rv), &table, err))
        return err->code;
    do {
        n_locks = object_lock_count(d->s);
        n = inherit_family(d->view, catalog_view_object(d->view, table->oid), d->arena, &family);
        if (ddl_batch_lock_objects(d, family + 1, n - 1, mode, err))
            return err->code;
    } while (object_lock_count(d->s) != n_locks);
    for (uint32_t i = 1; i < n; i++) {
        if (temp_is_others(d->view, family[i]->namespace_oid))
            continue;
        struct ast_range_var *name = ddl_partition_name(d, family[i]);
        name->only = true;
        *names = ast_list_add(d->arena, *names, name);
    }
    return 0;
}

static int widen_list(struct ddl *d, struct ast_list **tables, enum kv_table_lock mode,
                      struct err *err)
{
    int rc = 0;
    for (uint32_t i = 0, n = ast_count(*tables); !rc && i < n; i++)
        rc = add_below(d, ast_to(range_var, (*tables)->items[i]), mode, tables, err);
    return rc;
}

static int widen_truncate(struct ddl *d, struct ast_truncate_stmt *stmt, struct err *err)
{
    for (uint32_t i = 0; i < ast_count(stmt->relations); i++) {
        const struct ast_range_var *rv = ast_to(range_var, stmt->relations->items[i]);
        if (rv->only && is_partitioned(catalog_view_relation(d->view, rv->schema, rv->name)))
            return err_set(err, ERR_WRONG_OBJECT_TYPE, "cannot truncate only a partitioned table");
    }
    return widen_list(d, &stmt->relations, KV_ACCESS_EXCLUSIVE, err);
}

static int widen_vacuum(struct ddl *d, struct ast_vacuum_stmt *stmt, struct err *err)
{
    struct ast_list *below = NULL;
    for (uint32_t i = 0; i < ast_count(stmt->relations); i++)
        if (add_below(d, ast_to(vacuum_relation, stmt->relations->items[i])->relation,
                      KV_ACCESS_SHARE, &below, err))
            return err->code;
    for (uint32_t i = 0; i < ast_count(below); i++) {
        struct ast_vacuum_relation *one = ast_new(d->arena, vacuum_relation);
        one->relation = ast_to(range_var, below->items[i]);
        stmt->relations = ast_list_add(d->arena, stmt->relations, one);
    }
    return 0;
}

static int run(struct ddl *d, ddl_command *command, const struct ast_node *stmt, struct err *err)
{
    const struct ast_create_stmt *create =
        ast_is(create_stmt, stmt) ? ast_to(create_stmt, stmt) : 0;
    int rc = 0;
    if (create && create->server)
        ddl_foreign_table_narrow_likes(d, create);
    if (create && create->inherits)
        return ddl_inherit_create(d, command, create, err);
    if (create && (create->partition_by || create->partition_of))
        return create_table(d, command, create, err);
    if (is_partition_cmd(stmt))
        return ddl_partition_alter(d, command, ast_to(alter_table_stmt, stmt), err);
    const struct ast_range_var *changed = changed_by(stmt);
    if (changed)
        return change_table(d, command, changed, stmt, err);
    if (ast_is(drop_stmt, stmt) && ast_to(drop_stmt, stmt)->kind == AST_OBJ_INDEX)
        return drop_indexes(d, command, ast_to(drop_stmt, stmt), err);
    if (ast_is(truncate_stmt, stmt))
        rc = widen_truncate(d, ast_to(truncate_stmt, stmt), err);
    if (ast_is(vacuum_stmt, stmt))
        rc = widen_vacuum(d, ast_to(vacuum_stmt, stmt), err);
    if (ast_is(lock_stmt, stmt)) {
        d->nowait = ast_to(lock_stmt, stmt)->nowait;
        rc = widen_list(d, &ast_to(lock_stmt, stmt)->relations, KV_ACCESS_SHARE, err);
    }
    return rc ? rc : command(d, stmt, err);
}

int ddl_partition_run(struct ddl *d, ddl_command *command, const struct ast_node *stmt,
                      struct err *err)
{
    struct ast_range_var rv;
    if (ddl_partition_trigger_table(stmt, &rv) &&
        is_in_tree(catalog_view_relation(d->view, rv.schema, rv.name)))
        return ddl_partition_change_triggers(d, command, run, &rv, stmt, err);
    return ddl_typed_run(d, command, run, stmt, err);
}
