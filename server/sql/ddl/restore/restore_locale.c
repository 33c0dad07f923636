/* restore_locale.c: finds the keys and rows of a table that only their old locale admits. */
#include "server/sql/ddl/restore/restore_locale.h"

#include "parser/ast_print.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/database.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/deparse/system_def.h"
#include "planner/catalog/index_kind.h"
#include "server/sql/ddl/partition/ddl_partition.h"
#include "server/sql/ddl/rows/likely_schemas.h"
#include "server/sql/session/run_as_owner.h"
#include "types/type/array.h"
#include "types/type/collator_nested.h"
#include "types/type/module/range.h"
#include "types/type/record.h"

static bool has_other_locale(const struct restore_plan *p, bool is_order_only)
{
    if (p->request->scope == RESTORE_CLUSTER || p->request->scope == RESTORE_DATABASE)
        return false;
    struct database_locale saved =
        database_locale_get(restore_plan_saved(p, p->request->root->db_oid));
    struct database_locale own = database_locale_of(p->d->view);
    if (is_order_only)
        saved.rules.letters = own.rules.letters;
    return !database_locale_is_alike(&saved, &own);
}

bool restore_locale_differs(const struct restore_plan *p)
{
    return has_other_locale(p, false);
}

static int refuse(const struct cat_object *table, const char *reason, struct err *err)
{
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "cannot restore table \"%s\" into a database with another locale: %s", table->name,
            reason);
    return err_hint(
        err, "Restore its database with --database and --as, and copy the table with pg_dump.");
}

static bool has_text(const struct cat_column *c)
{
    return !c->dropped && (collator_takes(c->type_oid) || collator_nested_takes(c->type_oid));
}

/* The values of such a range type record their order. */
static bool has_text_ranges(const struct restore_plan *p, const struct cat_relation *r, int depth)
{
    for (uint32_t i = 0; i < r->n_columns && depth < RECORD_DEPTH_MAX; i++) {
        uint32_t type = r->columns[i].dropped ? 0 : r->columns[i].type_oid;
        type = array_element_type(type) ? array_element_type(type) : type;
        task_tick(p->d->task, 1);
        if (!range_has_strings(type) && !type_is_named_row(type))
            continue;
        const struct cat_object *obj = restore_plan_saved(
            p, type_is_named_row(type) ? user_type_object(type) : range_type_of(type).range);
        if (obj && (obj->relation ? has_text_ranges(p, obj->relation, depth + 1)
                                  : obj->type && obj->type->base.collation == COLLATION_DEFAULT))
            return true;
    }
    return false;
}

int restore_locale_adapt_keys(struct restore_plan *p, struct cat_object *table, struct err *err)
{
    const struct cat_relation *r = table->relation;
    if (!has_other_locale(p, true))
        return 0;
    for (uint32_t i = 0; i < r->n_indexes; i++) {
        for (uint32_t k = 0; k < r->indexes[i].n_keys; k++) {
            struct cat_key_part *key = &r->indexes[i].keys[k];
            key->collation = collation_of_key(key);
            collation_resolve_key(p->d->view, &r->indexes[i], key);
        }
    }
    return has_text_ranges(p, r, 0) ? refuse(table, "it contains ranges of text", err) : 0;
}

static int put_violation(struct ddl *d, const char *condition, uint32_t table_oid, struct buf *out,
                         struct err *err)
{
    buf_put_text(out, " OR NOT (");
    int rc = system_def_expr(d->view, condition, table_oid, out, err);
    buf_put_text(out, ")");
    return rc;
}

static int put_column_violations(struct ddl *d, uint32_t table_oid, const struct cat_column *c,
                                 struct buf *out, struct err *err)
{
    const char *name = ast_print_name(d->arena, c->name);
    if (c->domain_oid && has_text(c)) { /* The cast fails for a value outside the domain. */
        buf_printf(out, " OR (%s::", name);
        type_format(c->type_oid, c->typmod, out);
        buf_put_text(out, "::");
        type_format(c->domain_oid, -1, out);
        buf_printf(out, " IS NULL AND %s IS NOT NULL)", name);
    }
    if (!c->generated_expr || c->is_virtual)
        return 0;
    buf_printf(out, " OR %s::pg_catalog.text IS DISTINCT FROM (", name);
    int rc = system_def_expr(d->view, c->generated_expr, table_oid, out, err);
    buf_put_text(out, ")::");
    type_format(c->type_oid, c->typmod, out);
    buf_put_text(out, "::pg_catalog.text");
    return rc;
}

/* Appends " OR condition" for each way in which a row can be invalid. */
static int put_violations(struct ddl *d, const struct cat_object *table, struct buf *out,
                          struct err *err)
{
    const struct cat_relation *r = table->relation;
    int rc = 0;
    for (uint32_t i = 0; !rc && i < r->n_constraints; i++)
        if (r->constraints[i].check_expr && r->constraints[i].validated)
            rc = put_violation(d, r->constraints[i].check_expr, table->oid, out, err);
    for (uint32_t i = 0; !rc && i < r->n_columns; i++)
        rc = put_column_violations(d, table->oid, &r->columns[i], out, err);
    for (const struct cat_object *parent; !rc && (parent = partition_parent(d->view, table));
         table = parent) {
        struct buf bound = {0};
        partition_put_condition(d->view, parent, &table->relation->partition_bound, &bound);
        rc = put_violation(d, buf_text(&bound), parent->oid, out, err);
        buf_done(&bound);
    }
    return rc;
}

static int note_row(void *is_found, struct batch *batch, struct err *err)
{
    *(bool *)is_found |= batch_count(batch) > 0;
    return 0;
}

static int check_table(struct ddl *d, const struct cat_object *table, struct err *err)
{
    struct buf violations = {0};
    bool is_found = false;
    int rc = put_violations(d, table, &violations, err);
    if (!rc && violations.len) {
        const char *schema = catalog_view_namespace_name(d->view, table->namespace_oid);
        const char *sql =
            arena_printf(d->arena, "SELECT 1 FROM ONLY %s.%s WHERE false%s LIMIT 1",
                         ast_print_name(d->arena, schema), ast_print_name(d->arena, table->name),
                         buf_text(&violations));
        struct run_as_owner saved;
        run_as_owner_begin(d->s, table->owner, &saved);
        rc = run_as_owner_end(d->s, &saved, ddl_run_latest(d, sql, note_row, &is_found, err), err);
    }
    buf_done(&violations);
    return !rc && is_found ? refuse(table, "some of its rows would be invalid", err) : rc;
}

int restore_locale_check_rows(struct restore_plan *p, struct err *err)
{
    const struct cat_object *saved;
    if (!has_other_locale(p, false))
        return 0;
    for (size_t at = 0; (saved = restore_plan_next(p->request->backup, &at));
         task_tick(p->d->task, 10)) {
        const struct cat_object *table = intmap_get(&p->objects, saved->oid);
        if (table && table->relation && ddl_partition_check_range(p->d, table, err))
            return err->code == ERR_INVALID_OBJECT_DEFINITION
                       ? refuse(table, arena_strdup(p->d->arena, err->message), err)
                       : (int)err->code;
        if (!table || !table->relation || !table->relation->schema || is_partitioned(table) ||
            table->relation->unpopulated)
            continue;
        /* A bare table without its owner belongs to the restoring superuser. */
        if (p->request->scope == RESTORE_BARE_TABLE && !restore_plan_find_role(p, saved->owner) &&
            likely_schemas_are_needed(p->d, table, 0))
            return refuse(table, "its partition key runs code of a role that does not exist", err);
        if (check_table(p->d, table, err))
            return err->code;
    }
    return 0;
}
