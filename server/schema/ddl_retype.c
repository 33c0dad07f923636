/* ddl_retype.c: ALTER COLUMN ... TYPE, and rewriting a table whose stored values change.
 *
 * The rows are converted into new physical tables, which only this transaction sees until it
 * commits. An online rewrite defers that work (ddl_deferral.h).
 */
#include "server/schema/ddl_retype.h"

#include <string.h>

#include "parser/ast_print.h"
#include "parser/parser.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/deparse/bound_sql.h"
#include "planner/catalog/deparse/rebind.h"
#include "planner/catalog/foreign.h"
#include "server/query/constraint/foreign.h"
#include "server/query/portal/portal.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/common/ddl_collation_use.h"
#include "server/schema/common/ddl_deferral.h"
#include "server/schema/common/ddl_partition_validate.h"
#include "server/schema/ddl_relabel.h"
#include "server/schema/index/ddl_index.h"
#include "server/schema/publication/ddl_publication_member.h"
#include "server/schema/rewrite/row_converter.h"
#include "server/schema/routine/ddl_routine.h"
#include "server/schema/table/ddl_column_group.h"
#include "server/schema/table/ddl_policy.h"
#include "server/schema/table/ddl_rule.h"
#include "server/schema/type/ddl_type.h"
#include "types/func/func.h"
#include "types/type/type.h"

static const struct ddl_value *value_of(const struct ddl_value *values, uint32_t n, int32_t attnum)
{
    for (uint32_t i = 0; i < n; i++)
        if (values[i].attnum == attnum)
            return &values[i];
    return NULL;
}

/* ---- the take-over ---- */

static int take_schema(struct cat_object *table, const struct kv_schema *from,
                       struct kv_schema **out, struct err *err)
{
    struct buf bytes = {0};
    kv_schema_encode(from, &bytes);
    uint8_t *copy = arena_memdup(table->arena, bytes.data, bytes.len);
    size_t len = bytes.len;
    buf_done(&bytes);
    return kv_schema_decode(copy, len, table->arena, out, err);
}

int ddl_take_storages(struct cat_object *table, const struct cat_object *twin, struct err *err)
{
    struct cat_relation *to = table->relation;
    const struct cat_relation *from = twin->relation;
    to->storage = from->storage;
    ddl_keep_stamps(from, table);
    int rc = take_schema(table, from->schema, &to->schema, err);
    for (uint32_t i = 0; i < to->n_indexes && !rc; i++) {
        to->indexes[i].storage = from->indexes[i].storage;
        if (to->indexes[i].primary)
            to->indexes[i].schema = to->schema;
        else
            rc = take_schema(table, from->indexes[i].schema, &to->indexes[i].schema, err);
    }
    return rc;
}

/* Foreign keys of another table, or of the same, that point at the column. */
static int check_pointing(struct ddl *d, uint32_t child_oid, uint32_t oid, int32_t attnum,
                          struct err *err)
{
    const struct cat_object *child = catalog_view_object(d->view, child_oid);
    int rc = 0;
    if (!child)
        return 0;
    cat_object_ref(child); /* the checks may meet a newer catalog */
    for (uint32_t i = 0; i < child->relation->n_constraints && !rc; i++) {
        const struct cat_constraint *c = &child->relation->constraints[i];
        if (c->kind == 'f' && c->ref_table == oid &&
            cat_attnums_contain(c->ref_columns, c->n_ref_columns, attnum))
            rc = ddl_recheck_foreign_key(d, child, c, err);
    }
    cat_object_unref(child);
    return rc;
}

static int check_constraints(struct ddl *d, uint32_t oid, int32_t attnum, bool with_checks,
                             struct err *err)
{
    const struct cat_object *table = catalog_view_object(d->view, oid);
    const struct cat_relation *r = table->relation;
    int rc = 0;
    for (uint32_t i = 0; i < r->n_constraints && !rc; i++) {
        const struct cat_constraint *c = &r->constraints[i];
        if (with_checks && c->kind == 'c' && c->validated &&
            cat_attnums_contain(c->columns, c->n_columns, attnum))
            rc = ddl_validate_check(d, table, c, err);
        else if (c->kind == 'f' && cat_attnums_contain(c->columns, c->n_columns, attnum))
            rc = ddl_recheck_foreign_key(d, table, c, err);
    }
    for (uint32_t i = 0; i < r->n_referenced_by && !rc; i++)
        rc = check_pointing(d, r->referenced_by[i], oid, attnum, err);
    return rc;
}

int ddl_check_retyped(struct ddl *d, uint32_t oid, int32_t attnum, struct err *err)
{
    return check_constraints(d, oid, attnum, true, err);
}

static int replace_rows(struct ddl *d, const struct cat_object *old, struct cat_object *new,
                        const struct ddl_value *values, uint32_t n, struct err *err)
{
    const char **sql = arena_array(d->arena, const char *, new->relation->n_columns + 1);
    for (uint32_t i = 0; i < n; i++)
        sql[cat_column_at(new->relation, values[i].attnum) - new->relation->columns] =
            values[i].sql ? values[i].sql : "";
    for (uint32_t i = 0; i < old->relation->n_columns; i++) { /* The new rows have every column. */
        new->relation->columns[i].absent = NULL;
        new->relation->columns[i].absent_len = 0;
    }
    ddl_note_changed(d, old->oid); /* The audit log must name it even if the rewrite fails. */
    if (ddl_create_storages(d, new, true, err) ||
        (!is_foreign_table(old) &&
         row_converter_copy_table(d, &(struct conversion){old, new, sql}, err)))
        return err->code;
    return ddl_drop_storages(d, old, err);
}

int ddl_rewrite(struct ddl *d, const struct cat_object *old, struct cat_object *take_new,
                const struct ddl_value *values, uint32_t n, struct err *err)
{
    uint32_t oid = old->oid;
    bool is_deferred = !is_foreign_table(old) && ddl_defer_rewrite(d, old, values, n);
    int rc = is_deferred ? 0 : replace_rows(d, old, take_new, values, n, err);
    rc = ddl_put_unless(rc, d, old, take_new, err);
    for (uint32_t i = 0; i < n && !rc; i++)
        if (values[i].retyped)
            rc = check_constraints(d, oid, values[i].attnum, false, err);
    return rc;
}

/* ---- ALTER COLUMN ... TYPE ---- */

/* The default must still be one. */
static int retype_default(struct ddl *d, struct cat_object *table, struct cat_column *c,
                          struct err *err)
{
    if (!c->default_expr)
        return 0;
    struct ast_node *tree;
    struct expr *e;
    const char *bound;
    int rc = bound_read_again(d->view, c->default_expr, false, d->arena, &tree, err);
    if (!rc)
        rc = bind_default(&d->po, tree, c, d->arena, &bound, &e, err);
    if (rc == ERR_DATATYPE_MISMATCH)
        return err_set(err, ERR_DATATYPE_MISMATCH,
                       "default for column \"%s\" cannot be cast automatically to type %s", c->name,
                       type_name(c->type_oid, d->arena));
    if (rc)
        return rc;
    c->has_default = !ddl_is_null(e);
    c->default_expr = c->has_default ? arena_strdup(table->arena, bound) : NULL;
    return 0;
}

static bool points_at(const struct cat_object *child, uint32_t oid, int32_t attnum)
{
    for (uint32_t i = 0; child && i < child->relation->n_constraints; i++) {
        const struct cat_constraint *c = &child->relation->constraints[i];
        if (c->kind == 'f' && c->ref_table == oid &&
            cat_attnums_contain(c->ref_columns, c->n_ref_columns, attnum))
            return true;
    }
    return false;
}

int ddl_lock_other_ends(struct ddl *d, const struct cat_object *table, int32_t attnum,
                        struct err *err)
{
    const struct cat_relation *r = table->relation;
    int rc = 0;
    for (uint32_t i = 0; i < r->n_constraints && !rc; i++) {
        const struct cat_constraint *c = &r->constraints[i];
        if (c->kind == 'f' && cat_attnums_contain(c->columns, c->n_columns, attnum))
            rc = ddl_lock_object(d, c->ref_table, KV_ACCESS_EXCLUSIVE, err);
    }
    for (uint32_t i = 0; i < r->n_referenced_by && !rc; i++)
        if (points_at(catalog_view_object(d->view, r->referenced_by[i]), table->oid, attnum))
            rc = ddl_lock_object(d, r->referenced_by[i], KV_ACCESS_EXCLUSIVE, err);
    return rc;
}

struct retyping {
    struct cat_object *copy;
    struct ddl_value *values;
    uint32_t n;
    bool rewrites;
};

static int find_subquery(struct ast_node *node, void *found)
{
    *(bool *)found |= ast_is(select_stmt, node);
    return 0;
}

static int check_using(struct ddl *d, struct ast_node *using, struct err *err)
{
    bool found = false;
    if (using)
        ast_walk(using, d->arena, find_subquery, &found);
    if (!found)
        return 0;
    return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "cannot use subquery in transform expression");
}

const char *ddl_retype_value(struct ddl *d, const struct cat_column *column,
                             const struct ast_node *using)
{
    if (using)
        return arena_printf(d->arena, "(%s)", ast_print(d->arena, using));
    /* As in PostgreSQL, stored values are cast and not generated again. */
    bool is_stored = column->generated_expr && !column->is_virtual;
    return is_stored ? ast_print_name(d->arena, column->name) : "";
}

static int retype_column(struct ddl *d, const struct cat_object *old,
                         const struct ast_alter_table_cmd *cmd, struct retyping *t, struct err *err)
{
    const struct cat_column *c;
    const struct ast_column_def *def = ast_to(column_def, cmd->def);
    struct cat_column to = {0};
    uint32_t declared = 0;
    int32_t typmod = -1;
    int rc = cat_column_require(old, cmd->name, &c, err);
    if (!rc && value_of(t->values, t->n, c->attnum))
        rc = err_set(err, ERR_FEATURE_NOT_SUPPORTED, "cannot alter type of column \"%s\" twice",
                     c->name);
    if (!rc && cmd->expr && c->generated_expr && (c->is_virtual || d->view->pg_version >= PG_18))
        rc = err_set(err, ERR_INVALID_COLUMN_DEFINITION,
                     "cannot specify USING when altering type of generated column");
    if (!rc)
        rc = ddl_partition_validate_column(old, c, "alter", err);
    if (!rc)
        rc = bind_declared_type(&d->po, def->type, d->arena, &declared, &typmod, err);
    catalog_type_declare(d->view, declared, typmod, &to);
    uint32_t type = to.type_oid, collation = to.collation;
    typmod = to.typmod;
    if (!rc)
        rc = ddl_check_type(d, c->name, type, err);
    if (!rc && ast_count(def->collation))
        rc = ddl_collation(d, def->collation, type, &collation, err);
    if (rc || (!cmd->expr && cat_column_declared(c) == declared && c->typmod == typmod &&
               c->collation == collation))
        return rc;
    rc = ddl_check_views(d, old, c, err);
    if (!rc)
        rc = ddl_free_column_of_triggers(d, old, c, false, false, err);
    if (!rc)
        rc = ddl_free_column_of_policies(d, old, c, false, false, err);
    if (!rc)
        rc = ddl_publication_free_column(d, old, c, false, false, err);
    for (uint32_t i = 0; i < old->relation->n_columns && !rc; i++) {
        if (!bound_uses(old->relation->columns[i].generated_expr, c->attnum))
            continue;
        err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                "cannot alter type of a column used by a generated column");
        rc = err_detail(err, "Column \"%s\" is used by generated column \"%s\".", c->name,
                        old->relation->columns[i].name);
    }
    if (!rc)
        rc = ddl_lock_other_ends(d, old, c->attnum, err);
    bool keeps_rows = false;
    to.collation = collation;
    if (!rc && !is_foreign_table(old))
        rc = ddl_relabel_check(d, old, c, &to, cmd->expr, &keeps_rows, err);
    bool rewrites = !keeps_rows;
    if (!rc && rewrites && (cmd->expr || !foreign_keeps_values(c, type, typmod)))
        rc = foreign_check_rewrite(d->task, d->s, old, c->attnum, err);
    if (rc)
        return rc;
    t->rewrites |= rewrites;
    t->values[t->n++] = (struct ddl_value){
        .attnum = c->attnum, .retyped = true, .sql = ddl_retype_value(d, c, cmd->expr)};
    struct cat_column *mine = (struct cat_column *)cat_column_at(t->copy->relation, c->attnum);
    mine->type_oid = type;
    mine->typmod = typmod;
    mine->storage = mine->compression = 0;
    mine->domain_oid = to.domain_oid;
    mine->collation = collation;
    return retype_default(d, t->copy, mine, err);
}

/* A check on the column may need other functions and operators for the new type. */
static int retype_checks(struct ddl *d, struct cat_object *table, int32_t attnum, struct err *err)
{
    for (uint32_t i = 0; i < table->relation->n_constraints; i++) {
        struct cat_constraint *c = &table->relation->constraints[i];
        struct ast_node *node;
        struct expr *tree;
        const char *sql;
        if (!bound_uses(c->check_expr, attnum))
            continue;
        if (bound_to_sql(d->view, c->check_expr, table->oid, false, d->arena, &sql, err) ||
            parse_expression(sql, strlen(sql), d->arena, &node, err) ||
            bind_table_expr(&d->po, node, table, TYPE_BOOL, "CHECK", d->arena, &sql, &tree, err)) {
            err->position = 0; /* The client has not seen the text. */
            return err->code;
        }
        c->check_expr = arena_strdup(table->arena, sql);
    }
    return 0;
}

static int relabel(struct ddl *d, const struct cat_object *old, const struct retyping *t,
                   struct err *err)
{
    int rc = ddl_relabel(d, old, t->copy, err);
    for (uint32_t i = 0; i < t->n && !rc; i++) {
        int32_t attnum = t->values[i].attnum;
        const struct cat_relation *now = catalog_view_object(d->view, old->oid)->relation;
        if (!ddl_relabel_compares_alike(cat_column_at(old->relation, attnum),
                                        cat_column_at(now, attnum)))
            rc = check_constraints(d, old->oid, attnum, false, err);
    }
    return rc;
}

int ddl_alter_types(struct ddl *d, const struct cat_object *old,
                    const struct ast_alter_table_stmt *stmt, struct err *err)
{
    uint32_t n = ast_count(stmt->cmds);
    struct retyping t = {.copy = cat_object_copy(old),
                         .values = arena_array(d->arena, struct ddl_value, n)};
    int rc = 0;
    for (uint32_t i = 0; i < n && !rc; i++) {
        const struct ast_alter_table_cmd *cmd = ast_to(alter_table_cmd, stmt->cmds->items[i]);
        if (cmd->kind != AST_AT_ALTER_TYPE)
            continue;
        rc = check_using(d, cmd->expr, err);
        if (!rc)
            rc = retype_column(d, old, cmd, &t, err);
    }
    for (uint32_t i = 0; i < t.n && !rc; i++) {
        rc = ddl_index_retype(d, t.copy, t.values[i].attnum, err);
        if (!rc)
            rc = retype_checks(d, t.copy, t.values[i].attnum, err);
    }
    struct ddl_group_change *groups = NULL;
    if (!rc && t.n)
        rc = ddl_retype_groups(d, t.copy, &groups, err);
    if (rc || !t.n) {
        cat_object_unref(t.copy);
        return rc;
    }
    uint32_t oid = old->oid;
    rc = t.rewrites ? ddl_rewrite(d, old, t.copy, t.values, t.n, err) : relabel(d, old, &t, err);
    if (!rc)
        rc = ddl_put_group_changes(d, groups, err);
    return rc ? rc : ddl_check_rules(d, oid, NULL, false, err);
}
