/* ddl_alter.c: ALTER TABLE. Commands run one after the other, each on what the one before left. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/encoding/row.h"
#include "parser/ast_print.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/deparse/partition_identity.h"
#include "planner/catalog/deparse/rebind.h"
#include "planner/catalog/deparse/system_def.h"
#include "planner/catalog/physical.h"
#include "planner/catalog/relkind.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/common/ddl_batch.h"
#include "server/schema/common/ddl_class.h"
#include "server/schema/common/ddl_column_name.h"
#include "server/schema/common/ddl_deferral.h"
#include "server/schema/common/ddl_virtual.h"
#include "server/schema/ddl_expression.h"
#include "server/schema/ddl_key_swap.h"
#include "server/schema/ddl_relabel.h"
#include "server/schema/foreign/ddl_foreign_table.h"
#include "server/schema/index/ddl_index.h"
#include "server/schema/partition/ddl_inherit.h"
#include "server/schema/partition/ddl_typed.h"
#include "server/schema/publication/ddl_publication_member.h"
#include "server/schema/routine/ddl_routine.h"
#include "server/schema/rows/ddl_alter_pass.h"
#include "server/schema/rows/ddl_distribution.h"
#include "server/schema/rows/ddl_reshard.h"
#include "server/schema/table/ddl_alter_constraint.h"
#include "server/schema/table/ddl_column_group.h"
#include "server/schema/table/ddl_not_null.h"
#include "server/schema/table/ddl_policy.h"
#include "server/schema/table/ddl_rule.h"
#include "server/schema/table/ddl_storage_hint.h"
#include "server/schema/table/ddl_table_option.h"
#include "server/schema/table/ddl_view_option.h"
#include "server/schema/table/reshard_job.h"
#include "server/schema/tablespace/ddl_move.h"
#include "types/expr/tree.h"
#include "types/type/type.h"

static struct cat_column *column_of(struct cat_object *table, const struct cat_column *c)
{
    return (struct cat_column *)cat_column_at(table->relation, c->attnum);
}

/* ---- ADD COLUMN ---- */

/* The value rows written before read as: a constant's, in stored form. */
static int set_absent(struct ddl *d, struct cat_object *table, struct cat_column *c,
                      const struct datum *value, struct err *err)
{
    struct datum stored;
    int rc = type_store(c->type_oid, c->typmod, value, d->arena, &stored, err);
    if (rc)
        return rc;
    struct buf row = {0};
    row_begin(&row);
    row_append(&row, (uint32_t)c->attnum, &stored);
    c->absent = arena_memdup(table->arena, row.data, row.len);
    c->absent_len = (uint32_t)row.len;
    buf_done(&row);
    return 0;
}

static int keep_first(void *ctx, struct batch *batch, struct err *err)
{
    struct {
        struct arena *arena;
        struct datum value;
        bool has;
    } *k = ctx;
    if (batch_count(batch) && !k->has) {
        vec_flatten(&batch->cols[0], batch->sel, batch->n_sel, batch->arena);
        struct datum v = vec_datum(&batch->cols[0], batch_row(batch, 0));
        k->value = datum_copy(&v, k->arena);
        k->has = true;
    }
    return 0;
}

/* Evaluates the default once, as PostgreSQL does for stable ones. */
static int evaluate_default(struct ddl *d, const struct cat_column *c, const char *bound,
                            struct datum *value, struct err *err)
{
    struct {
        struct arena *arena;
        struct datum value;
        bool has;
    } keep = {.arena = d->arena};
    struct buf sql = {0}, type = {0};
    /* A cast would cut a string that is too long, but an interval literal needs its fields. */
    bool is_interval = c->type_oid == TYPE_INTERVAL;
    type_format(c->type_oid, is_interval ? c->typmod : -1, &type);
    buf_put_text(&sql, "SELECT CAST(");
    int rc = system_def_expr(d->view, bound, 0, &sql, err);
    buf_printf(&sql, " AS %s)", buf_text(&type));
    struct parse_result parsed;
    uint64_t affected;
    if (!rc)
        rc = parse_sql(buf_text(&sql), sql.len, d->arena, NULL, &parsed, err);
    if (!rc)
        rc = session_run_nested(d->task, d->s, parsed.statements[0].node, buf_text(&sql),
                                keep_first, &keep, &affected, err);
    buf_done(&sql);
    buf_done(&type);
    struct datum found = keep.has ? keep.value : datum_null(PHYS_BYTES);
    if (rc)
        return rc;
    return type_coerce_length(c->type_oid, c->typmod, false, &found, d->arena, value, err);
}

static int has_rows(struct ddl *d, const struct cat_object *table, bool *any, struct err *err)
{
    struct kv_read read;
    const struct kv_schema *schema = table->relation->schema;
    uint32_t id = schema->columns[schema->key[0].column].id;
    struct kv_scan_spec spec = {
        .schema = schema, .column_ids = &id, .n_columns = 1, .limit_hint = 1};
    struct kv_scan *scan;
    struct batch *batch;
    int rc = ddl_read_latest(d, schema, &read, err);
    if (!rc)
        rc = kv_scan_open(d->task, d->s->node->kv, d->txn, &read, &spec, &scan, err);
    if (rc)
        return rc;
    rc = kv_scan_next(d->task, scan, 1, &batch, err);
    if (!rc) {
        *any = batch && batch_count(batch);
        batch_destroy(batch);
    }
    kv_scan_close(d->task, scan);
    return rc;
}

/* The column's own default, or else its domain's. */
static const char *default_of(const struct ddl *d, const struct cat_column *c)
{
    const struct cat_object *domain = catalog_domain(d->view, c->domain_oid);
    bool inherits = !c->default_expr && domain && domain->oid == c->domain_oid;
    return inherits ? domain->type->base.default_expr : c->default_expr;
}

/* As an assignment to the column it is checked too. */
static int spell_domain_default(struct ddl *d, const struct cat_column *c, const char **sql,
                                struct err *err)
{
    struct ast_node *tree;
    const char *bound = default_of(d, c);
    if (bound_read_again(d->view, bound ? bound : "NULL", !c->default_expr, d->arena, &tree, err))
        return err->code;
    *sql = ast_print(d->arena, tree);
    return 0;
}

/* The column's value for each row there is, when one value will not do for all: SQL, or "" when it
 * is generated. NULL: it will. */
static int find_row_value(struct ddl *d, const struct cat_column *c, const char **sql,
                          struct err *err)
{
    struct ast_node *parsed;
    struct expr *tree;
    const char *bound;
    struct buf text = {0};
    *sql = c->generated_expr ? "" : NULL;
    if (c->identity)
        *sql =
            arena_printf(d->arena, "pg_catalog.nextval(%u::pg_catalog.regclass)", c->sequence_oid);
    bool is_free;
    bool is_null_array = !c->default_expr && catalog_domain(d->view, c->domain_oid) &&
                         catalog_domain(d->view, c->domain_oid)->oid != c->domain_oid;
    if (ddl_relabel_check_domain(d, is_null_array ? 0 : c->domain_oid, &is_free, err))
        return err->code;
    if (!*sql && !is_free)
        return spell_domain_default(d, c, sql, err);
    if (*sql || !default_of(d, c))
        return 0;
    int rc = bound_read_again(d->view, default_of(d, c), !c->default_expr, d->arena, &parsed, err);
    if (!rc)
        rc = bind_default(&d->po, parsed, c, d->arena, &bound, &tree, err);
    if (rc || !(expr_traits(tree) & EXPR_HAS_VOLATILE))
        return rc;
    rc = system_def_expr(d->view, default_of(d, c), 0, &text, err);
    *sql = arena_take_text(d->arena, &text);
    return rc;
}

/* Sets *any if the table has rows, or if that is left to an online rewrite. */
static int may_have_rows(struct ddl *d, const struct cat_object *table, bool *any, struct err *err)
{
    *any = true;
    return ddl_defers_storage(d, table) ? 0 : has_rows(d, table, any, err);
}

/* What rows written before read as. */
static int set_one_value(struct ddl *d, const struct cat_object *old, struct cat_object *table,
                         struct cat_column *c, struct err *err)
{
    struct datum value;
    const char *bound = default_of(d, c);
    int rc = bound ? evaluate_default(d, c, bound, &value, err) : 0;
    if (!rc && bound && !value.null)
        return set_absent(d, table, c, &value, err);
    if (rc || !c->not_null || ddl_defer_scan(d, table))
        return rc;
    bool any = false;
    if ((rc = has_rows(d, old, &any, err)) || !any)
        return rc;
    err_set(err, ERR_NOT_NULL_VIOLATION, "column \"%s\" of relation \"%s\" contains null values",
            c->name, table->name);
    snprintf(err->column_name, sizeof err->column_name, "%s", c->name);
    snprintf(err->table_name, sizeof err->table_name, "%s", table->name);
    return err->code;
}

/* Takes `table`: `old` with one more column. As in PostgreSQL, one value for all rows is evaluated
 * and stored even if the table is empty. That saves a scan of each partition. */
static int put_new_column(struct ddl *d, const struct cat_object *old, struct cat_object *table,
                          struct cat_column *c, struct err *err)
{
    bool rows = !c->is_virtual && !is_foreign_table(old) &&
                (!is_partitioned(old) || ddl_defers_storage(d, old));
    const char *sql = NULL;
    int rc = rows ? find_row_value(d, c, &sql, err) : 0;
    if (!rc && sql)
        rc = may_have_rows(d, old, &rows, err);
    if (!rc && sql && rows) {
        struct ddl_value value = {.attnum = c->attnum, .sql = sql};
        return ddl_rewrite(d, old, table, &value, 1, err);
    }
    if (!rc && rows)
        rc = set_one_value(d, old, table, c, err);
    if (!rc)
        rc = ddl_alter_storage(d, old, table, err);
    return ddl_put_unless(rc, d, old, table, err);
}

static int add_constraint_now(struct ddl *d, uint32_t oid, const struct ast_constraint *c,
                              bool is_all_null, struct err *err);

static int add_column(struct ddl *d, const struct cat_object *old,
                      const struct ast_alter_table_cmd *cmd, struct err *err)
{
    const struct ast_column_def *def = ast_to(column_def, cmd->def);
    struct ast_list *later = NULL;
    if (cmd->missing_ok && cat_column_named(old->relation, def->name)) {
        session_notice(d->s, "NOTICE", ERR_DUPLICATE_COLUMN,
                       "column \"%s\" of relation \"%s\" already exists, skipping", def->name,
                       old->name);
        return 0;
    }
    struct cat_object *copy = cat_object_copy(old);
    int rc = ddl_add_column(d, copy, def, &later, err);
    struct cat_column *c = &copy->relation->columns[copy->relation->n_columns - 1];
    for (uint32_t i = 0; i < ast_count(later) && !rc; i++)
        if (ast_to(constraint, later->items[i])->kind == AST_CONSTR_GENERATED)
            rc = ddl_add_constraint(d, copy, ast_to(constraint, later->items[i]), err);
    if (rc) {
        cat_object_unref(copy);
        return rc;
    }
    uint32_t oid = old->oid;
    bool is_all_null = !default_of(d, c) && !c->identity && !c->generated_expr;
    int32_t virtual_attnum = c->is_virtual ? c->attnum : 0;
    rc = put_new_column(d, old, copy, c, err);
    if (!rc && virtual_attnum)
        rc = ddl_expression_validate(d, oid, virtual_attnum, err);
    for (uint32_t i = 0; i < ast_count(later) && !rc; i++)
        if (ast_to(constraint, later->items[i])->kind != AST_CONSTR_GENERATED)
            rc = add_constraint_now(d, oid, ast_to(constraint, later->items[i]), is_all_null, err);
    return rc;
}

/* ---- what uses a column ---- */

static bool constraint_uses(const struct cat_constraint *c, int32_t attnum)
{
    return cat_attnums_contain(c->columns, c->n_columns, attnum) ||
           bound_uses(c->check_expr, attnum);
}

/* Takes out the indexes and constraints of a column (attnum) or of a constraint. */
static int remove_parts(struct ddl *d, struct cat_object *table, int32_t attnum,
                        uint32_t constraint_oid, struct err *err)
{
    struct cat_relation *r = table->relation;
    uint32_t n = 0;
    for (uint32_t i = 0; i < r->n_indexes; i++) {
        bool gone = attnum ? index_uses(&r->indexes[i], attnum)
                           : r->indexes[i].constraint_oid == constraint_oid;
        if (gone && !r->indexes[i].primary) {
            int rc = ddl_drop_index_storage(d, table, &r->indexes[i], err);
            if (rc)
                return rc;
        }
        if (gone && attnum && r->indexes[i].constraint_oid)
            cat_constraint_remove(r->constraints, &r->n_constraints, r->indexes[i].constraint_oid);
        if (!gone)
            r->indexes[n++] = r->indexes[i];
    }
    r->n_indexes = n;
    n = 0;
    for (uint32_t i = 0; i < r->n_constraints; i++)
        if (attnum ? !constraint_uses(&r->constraints[i], attnum)
                   : r->constraints[i].oid != constraint_oid)
            r->constraints[n++] = r->constraints[i];
    r->n_constraints = n;
    return 0;
}

/* ---- column attributes ---- */

static int set_default(struct ddl *d, const struct cat_object *old,
                       const struct ast_alter_table_cmd *cmd, struct err *err)
{
    const struct cat_column *c;
    int rc = cat_column_require(old, cmd->name, &c, err);
    if (rc)
        return rc;
    bool is_identity = partition_identity_source(d->view, old, c)->identity;
    if (is_identity || c->generated_expr)
        return err_set(err, ERR_SYNTAX_ERROR, "column \"%s\" of relation \"%s\" is %s column",
                       c->name, old->name, is_identity ? "an identity" : "a generated");
    struct cat_object *copy = cat_object_copy(old);
    struct cat_column *mine = column_of(copy, c);
    mine->has_default = false;
    mine->default_expr = NULL;
    if (cmd->kind == AST_AT_SET_DEFAULT) {
        const char *bound;
        struct expr *tree;
        rc = bind_default(&d->po, cmd->expr, mine, d->arena, &bound, &tree, err);
        if (rc) {
            cat_object_unref(copy);
            return rc;
        }
        mine->has_default = !ddl_is_null(tree);
        mine->default_expr = mine->has_default ? arena_strdup(copy->arena, bound) : NULL;
    }
    return ddl_put(d, old, copy, err);
}

static int refuse_identity(const struct cat_object *table, const struct cat_column *c, bool add,
                           struct err *err)
{
    const char *why = !add             ? "is not an identity column"
                      : c->identity    ? "is already an identity column"
                      : c->has_default ? "already has a default value"
                                       : "must be declared NOT NULL before identity can be added";
    return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "column \"%s\" of relation \"%s\" %s",
                   c->name, table->name, why);
}

/* In version 18, an identity belongs to a whole partition tree. */
static int check_identity_owner(const struct ddl *d, const struct cat_object *table,
                                const struct cat_column *c, const char *verb, struct err *err)
{
    bool is_shared = is_partition(table) && !c->identity;
    if (d->view->pg_version < PG_18 || !(is_shared || (d->alters_only && is_partitioned(table))))
        return 0;
    return err_set(err, ERR_INVALID_TABLE_DEFINITION, "cannot %s column of %s", verb,
                   is_shared ? "a partition" : "only the partitioned table");
}

/* ADD GENERATED ... AS IDENTITY, DROP IDENTITY. */
static int set_identity(struct ddl *d, const struct cat_object *old,
                        const struct ast_alter_table_cmd *cmd, struct err *err)
{
    bool add = cmd->kind == AST_AT_ADD_IDENTITY;
    const struct cat_column *c;
    int rc = cat_column_require(old, cmd->name, &c, err);
    if (rc)
        return rc;
    if (check_identity_owner(d, old, c, add ? "add identity to a" : "drop identity from a", err))
        return err->code;
    if (!add && !c->identity && cmd->missing_ok)
        return 0;
    bool number = c->type_oid == TYPE_INT2 || c->type_oid == TYPE_INT4 || c->type_oid == TYPE_INT8;
    if (add ? number && (c->identity || c->has_default || !c->not_null) : !c->identity)
        return refuse_identity(old, c, add, err);
    uint32_t oid = old->oid;
    int32_t attnum = c->attnum;
    struct cat_object *copy = cat_object_copy(old);
    struct cat_column *mine = column_of(copy, c);
    if (add) {
        rc = ddl_add_identity(d, copy, mine, ast_to(constraint, cmd->def), err);
    } else {
        mine->identity = 0;
        mine->sequence_oid = 0;
    }
    rc = ddl_put_unless(rc, d, old, copy, err);
    return rc || add ? rc : ddl_drop_owned(d, oid, attnum, NULL, false, err);
}

/* SET GENERATED, and the sequence's options. */
static int change_identity(struct ddl *d, const struct cat_object *old,
                           const struct ast_alter_table_cmd *cmd, struct err *err)
{
    const struct cat_column *c;
    struct ast_list *rest = NULL;
    int rc = cat_column_require(old, cmd->name, &c, err);
    if (!rc)
        rc = check_identity_owner(d, old, c, "change identity", err);
    if (rc || !c->identity)
        return rc ? rc : refuse_identity(old, c, false, err);
    uint32_t sequence_oid = c->sequence_oid;
    struct cat_object *copy = cat_object_copy(old);
    for (uint32_t i = 0; i < ast_count(cmd->options); i++) {
        const struct ast_def_elem *e = ast_to(def_elem, cmd->options->items[i]);
        int64_t always;
        if (strcmp(e->name, "generated") == 0 && ddl_int_of(e->arg, &always))
            column_of(copy, c)->identity = always ? 'a' : 'd';
        else
            rest = ast_list_add(d->arena, rest, (void *)e);
    }
    rc = ddl_put(d, old, copy, err);
    return rc || !rest ? rc : ddl_alter_identity(d, sequence_oid, rest, err);
}

/* ---- constraints ---- */

static int build_key(struct ddl *d, const struct cat_object *old, struct cat_object *copy,
                     struct err *err)
{
    if (phys_primary(copy->relation) && !phys_primary(old->relation)) {
        copy->relation->hidden_rowid = false;
        return ddl_rekey(d, old, copy, err);
    }
    struct cat_index *x = &copy->relation->indexes[copy->relation->n_indexes - 1];
    return ddl_build_index(d, old, copy, x, err);
}

static const struct cat_constraint *find_pointing(struct ddl *d, const struct cat_object *table,
                                                  uint32_t index_oid,
                                                  const struct cat_object **child);

/* DEFERRABLE with USING INDEX: the entries of a unique index collide, and these must not. */
static int rebuild_deferrable(struct ddl *d, const struct cat_object *old, struct cat_object *copy,
                              const struct cat_constraint *con, struct err *err)
{
    const struct cat_object *child;
    struct cat_index *x = copy->relation->indexes;
    while (x->oid != con->index_oid)
        x++;
    if (find_pointing(d, old, x->oid, &child))
        return session_unsupported(err, "deferring an index that a foreign key references");
    if (ddl_defers_storage(d, old) && ddl_defer_rewrite(d, old, NULL, 0))
        return 0; /* An online rewrite builds the index without blocking the table. */
    int rc = ddl_drop_index_storage(d, old, x, err);
    return rc ? rc : ddl_build_index(d, old, copy, x, err);
}

static int add_constraint_now(struct ddl *d, uint32_t oid, const struct ast_constraint *c,
                              bool is_all_null, struct err *err)
{
    const struct cat_object *old = catalog_view_object(d->view, oid);
    bool merged;
    int rc = ddl_inherit_add_check(d, old, c, &merged, err);
    if (rc || merged)
        return rc;
    struct cat_object *copy = cat_object_copy(old);
    rc = ddl_add_constraint(d, copy, c, err) ? err->code : ddl_virtual_check(d, copy, err);
    const struct cat_constraint *con =
        rc ? NULL : &copy->relation->constraints[copy->relation->n_constraints - 1];
    bool keeps_layout = c->deferrable || c->has_period;
    for (uint32_t i = 0; !rc && con->kind == 'p' && keeps_layout && i < con->n_columns; i++)
        rc = ddl_validate_not_null(d, old, cat_column_at(old->relation, con->columns[i]), err);
    if (!rc && c->index_name && con->deferrable)
        rc = rebuild_deferrable(d, old, copy, con, err);
    else if (!rc && (con->kind == 'p' || con->kind == 'x' || (con->kind == 'u' && !c->index_name)))
        rc = build_key(d, old, copy, err);
    else if (!rc && con->kind == 'c' && con->validated)
        rc = ddl_validate_check(d, old, con, err);
    else if (!rc && con->kind == 'f' && con->validated && !is_all_null)
        rc = ddl_validate_foreign_key(d, old, con, err);
    if (!rc && (con->kind == 'c' || con->kind == 'f'))
        rc = ddl_oblige_writers(d, old, copy, err);
    uint32_t parent = con && con->kind == 'f' && con->ref_table != oid ? con->ref_table : 0;
    rc = ddl_put_unless(rc, d, old, copy, err);
    return rc || !parent ? rc : ddl_reference(d, parent, oid, true, err);
}

static int drop_constraint(struct ddl *d, const struct cat_object *old,
                           const struct ast_alter_table_cmd *cmd, struct err *err);

static int drop_named(struct ddl *d, uint32_t oid, const char *constraint, bool cascade,
                      struct err *err)
{
    struct ast_alter_table_cmd *cmd = ast_new(d->arena, alter_table_cmd);
    cmd->kind = AST_AT_DROP_CONSTRAINT;
    cmd->name = arena_strdup(d->arena, constraint);
    cmd->behavior = cascade ? AST_DROP_CASCADE : AST_DROP_RESTRICT;
    return drop_constraint(d, catalog_view_object(d->view, oid), cmd, err);
}

/* A foreign key that points at the index. */
static const struct cat_constraint *find_pointing(struct ddl *d, const struct cat_object *table,
                                                  uint32_t index_oid,
                                                  const struct cat_object **child)
{
    for (uint32_t i = 0; i < table->relation->n_referenced_by; i++) {
        *child = catalog_view_object(d->view, table->relation->referenced_by[i]);
        for (uint32_t k = 0; *child && k < (*child)->relation->n_constraints; k++) {
            const struct cat_constraint *c = &(*child)->relation->constraints[k];
            if (c->kind == 'f' && c->index_oid == index_oid)
                return c;
        }
    }
    return NULL;
}

int ddl_cut_pointing(struct ddl *d, uint32_t oid, uint32_t index_oid, const char *what,
                     const char *on, bool cascade, struct err *err)
{
    const struct cat_object *child;
    const struct cat_constraint *c;
    uint32_t locked = 0;
    int rc = 0;
    while (!rc && index_oid &&
           (c = find_pointing(d, catalog_view_object(d->view, oid), index_oid, &child))) {
        if (!cascade) {
            err_set(err, ERR_DEPENDENT_OBJECTS_STILL_EXIST,
                    "cannot drop %s because other objects depend on it", what);
            err_detail(err, "constraint %s on table %s depends on %s", c->name, child->name, on);
            return err_hint(err, "Use DROP ... CASCADE to drop the dependent objects too.");
        }
        if (child->oid != locked) { /* then it is looked for again */
            locked = child->oid;
            rc = ddl_lock_object(d, locked, KV_ACCESS_EXCLUSIVE, err);
            continue;
        }
        session_notice(d->s, "NOTICE", ERR_OK, "drop cascades to constraint %s on table %s",
                       c->name, child->name);
        rc = drop_named(d, child->oid, c->name, false, err);
    }
    return rc;
}

static bool refers_otherwise(const struct cat_object *table, uint32_t parent, uint32_t but)
{
    for (uint32_t i = 0; i < table->relation->n_constraints; i++)
        if (table->relation->constraints[i].kind == 'f' &&
            table->relation->constraints[i].ref_table == parent &&
            table->relation->constraints[i].oid != but)
            return true;
    return false;
}

static int drop_constraint(struct ddl *d, const struct cat_object *old,
                           const struct ast_alter_table_cmd *cmd, struct err *err)
{
    const struct cat_constraint *c = cat_constraint_named(old, cmd->name);
    if (!c && cmd->missing_ok) {
        session_notice(d->s, "NOTICE", ERR_OK,
                       "constraint \"%s\" of relation \"%s\" does not exist, skipping", cmd->name,
                       old->name);
        return 0;
    }
    if (!c)
        return err_set(err, ERR_UNDEFINED_OBJECT,
                       "constraint \"%s\" of relation \"%s\" does not exist", cmd->name, old->name);
    uint32_t oid = old->oid;
    const char *what = arena_printf(d->arena, "constraint %s on table %s", c->name, old->name);
    bool cascade = cmd->behavior == AST_DROP_CASCADE;
    int rc = ddl_drop_views(d, old, (int32_t)c->oid, what, cascade, err);
    if (!rc && c->kind != 'f')
        rc = ddl_cut_pointing(d, oid, c->index_oid, what,
                              arena_printf(d->arena, "index %s", c->name), cascade, err);
    if (rc)
        return rc;
    old = catalog_view_object(d->view, oid);
    c = cat_constraint_named(old, cmd->name);
    uint32_t parent =
        c->kind == 'f' && !refers_otherwise(old, c->ref_table, c->oid) ? c->ref_table : 0;
    if (c->kind == 'f')
        rc = ddl_lock_object(d, c->ref_table, KV_ACCESS_EXCLUSIVE, err);
    old = catalog_view_object(d->view, oid);
    c = cat_constraint_named(old, cmd->name);
    if (rc || bug_if(!c, err))
        return err->code;
    struct cat_object *copy = cat_object_copy(old);
    bool primary = c->kind == 'p' && !c->deferrable && !c->has_period;
    rc = remove_parts(d, copy, 0, c->oid, err);
    if (!rc && primary) {
        copy->relation->hidden_rowid = true;
        rc = ddl_rekey(d, old, copy, err);
    }
    rc = ddl_put_unless(rc, d, old, copy, err);
    return rc || !parent ? rc : ddl_reference(d, parent, oid, false, err);
}

static int validate_constraint(struct ddl *d, const struct cat_object *old,
                               const struct ast_alter_table_cmd *cmd, struct err *err)
{
    const struct cat_constraint *c = cat_constraint_named(old, cmd->name);
    if (!c)
        return err_set(err, ERR_UNDEFINED_OBJECT,
                       "constraint \"%s\" of relation \"%s\" does not exist", cmd->name, old->name);
    if (c->not_enforced)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "cannot validate NOT ENFORCED constraint");
    if (c->validated)
        return 0;
    int rc = c->kind == 'c' ? ddl_validate_check(d, old, c, err)
                            : ddl_validate_foreign_key(d, old, c, err);
    if (rc)
        return rc;
    struct cat_object *copy = cat_object_copy(old);
    cat_constraint_named(copy, cmd->name)->validated = true;
    return ddl_put(d, old, copy, err);
}

/* ---- DROP COLUMN ---- */

static int drop_column(struct ddl *d, const struct cat_object *old,
                       const struct ast_alter_table_cmd *cmd, struct err *err);

/* Columns generated from the column go with it, or 2BP01. */
static int cut_generated(struct ddl *d, uint32_t oid, int32_t attnum, const char *what,
                         bool cascade, struct err *err)
{
    const struct cat_object *table = catalog_view_object(d->view, oid);
    int rc = 0;
    for (uint32_t i = 0; i < table->relation->n_columns && !rc; i++) {
        const struct cat_column *c = &table->relation->columns[i];
        if (!bound_uses(c->generated_expr, attnum))
            continue;
        const char *column = arena_printf(d->arena, "column %s of table %s", c->name, table->name);
        if (ddl_cascade_to(d, column, what, cascade, err))
            return err->code;
        struct ast_alter_table_cmd *cmd = ast_new(d->arena, alter_table_cmd);
        cmd->kind = AST_AT_DROP_COLUMN;
        cmd->name = arena_strdup(d->arena, c->name);
        cmd->behavior = AST_DROP_CASCADE;
        rc = drop_column(d, table, cmd, err);
        table = catalog_view_object(d->view, oid);
    }
    return rc;
}

static const struct cat_constraint *find_foreign_key(const struct cat_object *table, int32_t attnum)
{
    for (uint32_t i = 0; i < table->relation->n_constraints; i++)
        if (table->relation->constraints[i].kind == 'f' &&
            constraint_uses(&table->relation->constraints[i], attnum))
            return &table->relation->constraints[i];
    return NULL;
}

/* What hangs on the column and does not simply go with it. */
static int cut_column(struct ddl *d, uint32_t oid, int32_t attnum, bool cascade, struct err *err)
{
    const struct cat_object *table = catalog_view_object(d->view, oid);
    const struct cat_column *c = cat_column_at(table->relation, attnum);
    const char *what =
        arena_printf(d->arena, "column %s of table %s", c->name, table->name); /* outlives it */
    int rc = ddl_drop_views(d, table, attnum, what, cascade, err);
    if (!rc)
        rc = ddl_free_column_of_triggers(d, table, c, true, cascade, err);
    if (!rc)
        rc = ddl_free_column_of_policies(d, table, c, true, cascade, err);
    if (!rc)
        rc = ddl_publication_free_column(d, table, c, true, cascade, err);
    if (!rc)
        rc = ddl_drop_groups_of_column(d, oid, attnum, err);
    if (!rc)
        rc = cut_generated(d, oid, attnum, what, cascade, err);
    if (!rc)
        rc = ddl_drop_owned(d, oid, attnum, what, cascade, err);
    const struct cat_constraint *key;
    while (!rc && (key = find_foreign_key(catalog_view_object(d->view, oid), attnum)))
        rc = drop_named(d, oid, key->name, false, err); /* its other end forgets it too */
    for (uint32_t i = 0; !rc; i++) {
        table = catalog_view_object(d->view, oid);
        if (i == table->relation->n_indexes)
            break;
        const struct cat_index *x = &table->relation->indexes[i];
        if (!index_uses(x, attnum))
            continue;
        if (x->constraint_oid)
            rc = ddl_drop_views(d, table, (int32_t)x->constraint_oid, what, cascade, err);
        if (!rc)
            rc = ddl_cut_pointing(d, oid, x->oid, what, what, cascade, err);
    }
    table = catalog_view_object(d->view, oid);
    const struct cat_index *pk = rc ? NULL : phys_primary(table->relation);
    return pk && index_uses(pk, attnum) ? drop_named(d, oid, pk->name, false, err) : rc;
}

static int drop_column(struct ddl *d, const struct cat_object *old,
                       const struct ast_alter_table_cmd *cmd, struct err *err)
{
    const struct cat_column *c = cat_column_named(old->relation, cmd->name);
    if (!c && cmd->missing_ok) {
        session_notice(d->s, "NOTICE", ERR_OK,
                       "column \"%s\" of relation \"%s\" does not exist, skipping", cmd->name,
                       old->name);
        return 0;
    }
    int rc = cat_column_require(old, cmd->name, &c, err);
    if (rc)
        return rc;
    int32_t attnum = c->attnum;
    uint32_t oid = old->oid;
    rc = cut_column(d, oid, attnum, cmd->behavior == AST_DROP_CASCADE, err);
    if (rc)
        return rc;
    old = catalog_view_object(d->view, oid);
    struct cat_object *copy = cat_object_copy(old);
    struct cat_column *mine = (struct cat_column *)cat_column_at(copy->relation, attnum);
    rc = remove_parts(d, copy, attnum, 0, err);
    mine->dropped = true;
    mine->null_constraint = (struct cat_not_null){0};
    mine->not_null = mine->has_default = false;
    mine->default_expr = mine->generated_expr = NULL;
    mine->is_virtual = false;
    mine->foreign_options.n = 0;
    mine->name = arena_printf(copy->arena, "........pg.dropped.%d........", attnum);
    if (!rc)
        rc = ddl_alter_storage(d, old, copy, err);
    if (rc) {
        cat_object_unref(copy);
        return rc;
    }
    const char *what = arena_printf(d->arena, "column %s of table %s", cmd->name, old->name);
    rc = ddl_put(d, old, copy, err);
    return rc ? rc : ddl_check_rules(d, oid, what, cmd->behavior == AST_DROP_CASCADE, err);
}

/* ---- the rest ---- */

static int set_owner(struct ddl *d, const struct cat_object *old,
                     const struct ast_alter_table_cmd *cmd, struct err *err)
{
    uint32_t owner;
    int rc = ddl_role(d, ast_to(role_spec, cmd->def), &owner, err);
    return rc ? rc : ddl_change_owner(d, old, owner, err);
}

static int set_options(struct ddl *d, const struct cat_object *old,
                       const struct ast_alter_table_cmd *cmd, struct err *err)
{
    struct cat_object *copy = cat_object_copy(old);
    bool reset = cmd->kind == AST_AT_RESET_OPTIONS;
    int rc = ddl_set_options(d, copy, cmd->options, reset, err);
    if (!rc)
        rc = ddl_distribution_set(d, copy, cmd->options, reset, err);
    if (!rc)
        rc = ddl_reshard(d, old, copy, cmd->options, err);
    return ddl_put_unless(rc, d, old, copy, err);
}

static int change_table(struct ddl *d, const struct cat_object *old,
                        const struct ast_alter_table_cmd *cmd, struct err *err);

static bool is_about_system_column(const struct cat_object *table,
                                   const struct ast_alter_table_cmd *cmd)
{
    bool names_column = cmd->kind == AST_AT_DROP_COLUMN || cmd->kind == AST_AT_SET_NOT_NULL ||
                        cmd->kind == AST_AT_DROP_NOT_NULL || cmd->kind == AST_AT_SET_DEFAULT ||
                        cmd->kind == AST_AT_DROP_DEFAULT;
    return names_column && !cmd->missing_ok &&
           ddl_column_name_is_system(table->relation, cmd->name);
}

static int run_command(struct ddl *d, const struct cat_object *old,
                       const struct ast_alter_table_cmd *cmd, struct err *err)
{
    bool storing = cmd->kind == AST_AT_SET_OPTIONS || cmd->kind == AST_AT_RESET_OPTIONS ||
                   cmd->kind == AST_AT_CLUSTER_ON || cmd->kind == AST_AT_SET_WITHOUT_CLUSTER ||
                   cmd->kind == AST_AT_REPLICA_IDENTITY;
    bool table = old->relation->kind == 'r' && (storing || !old->relation->view_query);
    switch (cmd->kind) {
    case AST_AT_OWNER:
        return set_owner(d, old, cmd, err);
    case AST_AT_FOREIGN_OPTIONS:
        return ddl_foreign_table_alter_options(d, old, cmd, err);
    case AST_AT_SET_STATISTICS:
    case AST_AT_SET_COLUMN_OPTIONS: /* n_distinct: statistics here come from their own sample */
    case AST_AT_RESET_COLUMN_OPTIONS:
    case AST_AT_SET_STORAGE:
    case AST_AT_SET_COMPRESSION:
        return ddl_storage_hint_alter_column(d, old, cmd, err);
    case AST_AT_SET_LOGGED:
    case AST_AT_SET_UNLOGGED:
        return ddl_storage_hint_set_logged(d, old, cmd->kind == AST_AT_SET_LOGGED, err);
    case AST_AT_SET_TABLESPACE:
        return ddl_move_table(d, old, cmd->name, false, err);
    case AST_AT_SET_ACCESS_METHOD: /* statement_options.c has refused all but the current one. */
    case AST_AT_SET_WITHOUT_OIDS:
        return 0; /* about PostgreSQL's storage */
    default:
        break;
    }
    bool view = old->relation->kind == 'v';
    if (view && (cmd->kind == AST_AT_SET_OPTIONS || cmd->kind == AST_AT_RESET_OPTIONS))
        return ddl_view_set_options(d, old, cmd->options, cmd->kind == AST_AT_RESET_OPTIONS, err);
    if (view && (cmd->kind == AST_AT_SET_DEFAULT || cmd->kind == AST_AT_DROP_DEFAULT))
        return set_default(d, old, cmd, err);
    if (table && is_about_system_column(old, cmd))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "cannot %s system column \"%s\"",
                       cmd->kind == AST_AT_DROP_COLUMN ? "drop" : "alter", cmd->name);
    if (table && ddl_not_null_handles(d, old, cmd))
        return ddl_not_null_alter(d, old, cmd, err);
    if (table)
        return change_table(d, old, cmd, err);
    err_set(err, ERR_WRONG_OBJECT_TYPE, "this ALTER action cannot be performed on relation \"%s\"",
            old->name);
    return err_detail(err, "This operation is not supported for %ss.",
                      ddl_kind_name(cat_relkind(old->relation)));
}

static int change_table(struct ddl *d, const struct cat_object *old,
                        const struct ast_alter_table_cmd *cmd, struct err *err)
{
    switch (cmd->kind) {
    case AST_AT_ADD_COLUMN:
        return add_column(d, old, cmd, err);
    case AST_AT_DROP_COLUMN:
        return drop_column(d, old, cmd, err);
    case AST_AT_SET_DEFAULT:
    case AST_AT_DROP_DEFAULT:
        return set_default(d, old, cmd, err);
    case AST_AT_DROP_EXPRESSION:
    case AST_AT_SET_EXPRESSION:
        return ddl_expression_alter(d, old, cmd, err);
    case AST_AT_ADD_IDENTITY:
    case AST_AT_DROP_IDENTITY:
        return set_identity(d, old, cmd, err);
    case AST_AT_SET_IDENTITY:
        return change_identity(d, old, cmd, err);
    case AST_AT_SET_OPTIONS:
    case AST_AT_RESET_OPTIONS:
        return set_options(d, old, cmd, err);
    case AST_AT_ENABLE_ROW_SECURITY:
    case AST_AT_DISABLE_ROW_SECURITY:
    case AST_AT_FORCE_ROW_SECURITY:
    case AST_AT_NO_FORCE_ROW_SECURITY:
        return ddl_switch_row_security(d, old, cmd, err);
    case AST_AT_ENABLE_TRIGGER:
    case AST_AT_DISABLE_TRIGGER:
        return ddl_switch_triggers(d, old, cmd, err);
    case AST_AT_CLUSTER_ON:
    case AST_AT_SET_WITHOUT_CLUSTER:
        return ddl_table_cluster_on(d, old, cmd->name, err);
    case AST_AT_REPLICA_IDENTITY:
        return ddl_table_replica_identity(d, old, cmd, err);
    case AST_AT_OF_TYPE:
    case AST_AT_NOT_OF_TYPE:
        return ddl_typed_alter(d, old, cmd, err);
    case AST_AT_ADD_CONSTRAINT:
        return add_constraint_now(d, old->oid, ast_to(constraint, cmd->def), false, err);
    case AST_AT_DROP_CONSTRAINT:
        return drop_constraint(d, old, cmd, err);
    case AST_AT_ALTER_CONSTRAINT:
        return ddl_alter_constraint(d, old, cmd, err);
    case AST_AT_VALIDATE_CONSTRAINT:
        return validate_constraint(d, old, cmd, err);
    case AST_AT_ENABLE_RULE:
    case AST_AT_DISABLE_RULE:
        return ddl_switch_rule(d, old, cmd, err);
    case AST_AT_INHERIT:
    case AST_AT_NO_INHERIT:
        return ddl_inherit_alter(d, old, cmd, err);
    default:
        return session_unsupported(err, "this form of ALTER TABLE");
    }
}

static int run_pass(struct ddl *d, uint32_t oid, const struct ast_alter_table_stmt *stmt,
                    enum pass pass, struct err *err)
{
    const struct cat_object *obj = catalog_view_object(d->view, oid);
    int rc = 0;
    if (pass == PASS_TYPE && strchr("rf", cat_relkind(obj->relation)))
        return ddl_alter_types(d, obj, stmt, err);
    for (uint32_t i = 0; i < ast_count(stmt->cmds) && !rc; i++) {
        const struct ast_alter_table_cmd *cmd = ast_to(alter_table_cmd, stmt->cmds->items[i]);
        if (ddl_alter_pass(stmt, cmd, d->arena) == pass)
            rc = run_command(d, catalog_view_object(d->view, oid), cmd, err);
    }
    return rc;
}

/* PostgreSQL's: the strongest that one of the commands takes. */
static enum kv_table_lock lock_of(const struct ast_alter_table_stmt *stmt)
{
    enum kv_table_lock strongest = KV_SHARE_UPDATE_EXCLUSIVE;
    for (uint32_t i = 0; i < ast_count(stmt->cmds); i++) {
        const struct ast_alter_table_cmd *cmd = ast_to(alter_table_cmd, stmt->cmds->items[i]);
        switch (cmd->kind) {
        case AST_AT_SET_STATISTICS:
        case AST_AT_SET_COLUMN_OPTIONS:
        case AST_AT_RESET_COLUMN_OPTIONS:
        case AST_AT_CLUSTER_ON:
        case AST_AT_SET_WITHOUT_CLUSTER:
        case AST_AT_VALIDATE_CONSTRAINT:
        case AST_AT_SET_OPTIONS:
        case AST_AT_RESET_OPTIONS:
        case AST_AT_SET_TABLESPACE:
            break;
        case AST_AT_ENABLE_TRIGGER:
        case AST_AT_DISABLE_TRIGGER:
            strongest = KV_SHARE_ROW_EXCLUSIVE;
            break;
        case AST_AT_ADD_CONSTRAINT:
            if (ast_to(constraint, cmd->def)->kind != AST_CONSTR_FOREIGN)
                return KV_ACCESS_EXCLUSIVE;
            strongest = KV_SHARE_ROW_EXCLUSIVE;
            break;
        default:
            return KV_ACCESS_EXCLUSIVE;
        }
    }
    return strongest;
}

int ddl_alter_table(struct ddl *d, const struct ast_alter_table_stmt *stmt, struct err *err)
{
    const struct cat_object *obj;
    if (stmt->kind == AST_OBJ_INDEX)
        return ddl_alter_index(d, stmt, err);
    const char *kinds = ddl_kinds_altered_as(stmt->kind);
    if (ddl_batch_lock_foreign_key(d, stmt, err))
        return err->code;
    int rc = ddl_find(d, stmt->relation, kinds, lock_of(stmt), stmt->missing_ok, &obj, err);
    if (rc || !obj)
        return rc;
    uint32_t oid = obj->oid;
    d->alters_only = stmt->relation->only;
    if (ddl_foreign_table_check_alter(obj, stmt, err) || ddl_move_check_commands(stmt, err))
        return err->code;
    rc = d->s->above->check_unused(d->s, obj, "ALTER TABLE", err);
    const struct ast_alter_table_cmd *first = ast_to(alter_table_cmd, stmt->cmds->items[0]);
    if (!rc && stmt->cmds->count == 1 && first->kind == AST_AT_SET_TABLESPACE)
        return ddl_move_table(d, obj, first->name, true, err);
    if (!rc && reshard_job_handles(d, obj, stmt))
        return reshard_job_submit(d, obj, stmt, err);
    if (!rc)
        rc = ddl_retype_identities(d, oid, stmt, err);
    if (!rc)
        rc = ddl_key_swap_run(d, oid, stmt, run_pass, err);
    return rc ? rc : ddl_reshard_family(d, oid, stmt, err);
}
