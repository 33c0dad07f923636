/* invalid_row.c: builds and runs one query for all ways in which a row can be invalid. */
#include "server/schema/rows/invalid_row.h"

#include <string.h>

#include "parser/ast_print.h"
#include "planner/bind/collate.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/deparse/system_def.h"
#include "server/schema/rows/writer_settings.h"
#include "server/session/run_as_owner.h"
#include "types/stored/stored_name.h"
#include "types/type/collator_nested.h"
#include "types/type/extension.h"

static bool has_text(const struct cat_column *c)
{
    return !c->dropped && (collator_takes(c->type_oid) || collator_nested_takes(c->type_oid));
}

/* Every call that needs ICU has a constant with the name of the library. */
static bool find_rules(const struct expr *e, void *is_found, bool *stop)
{
    if (e->op == EXPR_CONST && !e->value.null && e->value.kind == PHYS_BYTES &&
        memchr(view_data(&e->value.u.bytes), COLLATOR_LIBRARY_MARK, e->value.u.bytes.len))
        *(bool *)is_found = *stop = true;
    return true;
}

/* Returns whether a stored expression may depend on ICU. A partition key also does by its order or
 * equality, for which the caller passes its `kind` instead of 0. */
static bool uses_icu(struct ddl *d, const struct cat_object *table, const char *text, int kind)
{
    struct binder b;
    struct expr *e = NULL;
    struct err ignored;
    if (!text)
        return false;
    bind_init(&b, &d->po, d->arena);
    bool is_found =
        bind_stored(&b, table, bind_object_rel(&b, table)->number, text, &e, &ignored) ||
        (kind && collate_key(&b, &e, kind != PARTITION_RANGE, &ignored));
    if (!is_found)
        expr_walk(e, find_rules, &is_found);
    return is_found;
}

bool invalid_row_depends_on_icu(struct ddl *d, const struct cat_object *table)
{
    const struct cat_relation *r = table->relation;
    bool any = false;
    for (uint32_t i = 0; i < r->n_columns; i++)
        any |= (r->columns[i].domain_oid && has_text(&r->columns[i])) ||
               uses_icu(d, table, r->columns[i].generated_expr, 0);
    for (uint32_t i = 0; i < r->n_constraints; i++)
        any |= uses_icu(d, table, r->constraints[i].check_expr, 0);
    for (uint32_t i = 0; i < r->n_indexes; i++) {
        any |= uses_icu(d, table, r->indexes[i].predicate, 0);
        for (uint32_t k = 0; k < r->indexes[i].n_keys; k++)
            any |= uses_icu(d, table, r->indexes[i].keys[k].expr, 0);
    }
    while ((table = partition_parent(d->view, table))) {
        const struct cat_texts *key = &table->relation->partition_key;
        for (uint32_t i = 0; i < partition_count(key); i++)
            any |= uses_icu(d, table, partition_item(key, i), (int)partition_kind(key));
    }
    return any;
}

static int put_expression(struct ddl *d, const char *stored, uint32_t table_oid, struct buf *out,
                          struct err *err)
{
    struct catalog_view view = *d->view;
    view.is_trusted = true; /* The query runs with such a view. */
    return system_def_expr(&view, stored, table_oid, out, err);
}

static void put_type(uint32_t type, int32_t typmod, struct buf *out)
{
    if (extension_has(type))
        stored_name_put(out, type);
    else
        type_format(type, typmod, out);
}

static int put_violation(struct ddl *d, const char *condition, uint32_t table_oid, struct buf *out,
                         struct err *err)
{
    buf_put_text(out, " OR NOT (");
    int rc = put_expression(d, condition, table_oid, out, err);
    buf_put_text(out, ")");
    return rc;
}

static int put_domain_violation(struct ddl *d, struct domain_rule rule, const struct cat_column *c,
                                struct buf *out, struct err *err)
{
    const char *sql = NULL;
    if (ddl_domain_value_query(d, rule, NULL, c, &sql, err))
        return err->code;
    buf_printf(out, " OR EXISTS (%s)", sql);
    return 0;
}

/* Appends " OR condition" for each valid check of the table and of its domains of texts. */
static int put_checks(struct ddl *d, const struct cat_object *table, struct buf *out,
                      struct err *err)
{
    const struct cat_relation *r = table->relation;
    int rc = 0;
    for (uint32_t i = 0; !rc && i < r->n_constraints; i++)
        if (r->constraints[i].check_expr && r->constraints[i].validated)
            rc = put_violation(d, r->constraints[i].check_expr, table->oid, out, err);

    struct domain_rule rule;
    for (const struct cat_column *c = r->columns; c < r->columns + r->n_columns; c++)
        for (uint32_t i = 0; !rc && has_text(c) && ddl_domain_value_rule(d, c, i, &rule); i++)
            rc = put_domain_violation(d, rule, c, out, err);
    return rc;
}

static int put_generated(struct ddl *d, const struct cat_object *table, const struct cat_column *c,
                         struct buf *out, struct err *err)
{
    const char *name = ast_print_name(d->arena, c->name);
    if (!c->generated_expr || c->is_virtual)
        return 0;
    buf_printf(out, " OR %s::pg_catalog.text IS DISTINCT FROM (", name);
    int rc = put_expression(d, c->generated_expr, table->oid, out, err);
    buf_put_text(out, ")::");
    put_type(c->type_oid, c->typmod, out);
    buf_put_text(out, "::pg_catalog.text");
    return rc;
}

static int put_bounds(struct ddl *d, const struct cat_object *table, struct buf *out,
                      struct err *err)
{
    int rc = 0;
    for (const struct cat_object *parent; !rc && (parent = partition_parent(d->view, table));
         table = parent) {
        struct buf bound = {0};
        partition_put_lenient_condition(d->view, parent, &table->relation->partition_bound, &bound);
        rc = put_violation(d, buf_text(&bound), parent->oid, out, err);
        buf_done(&bound);
    }
    return rc;
}

static int run_query(struct ddl *d, const struct cat_object *table, const char *violations,
                     bool *is_found, struct err *err)
{
    struct session *s = d->s;
    const char *sql = arena_printf(d->arena, "SELECT 1 FROM ONLY %s %s WHERE false%s LIMIT 1",
                                   stored_name_quoted(d->arena, table->oid),
                                   ast_print_name(d->arena, table->name), violations);
    bool was_tables_only = s->txn.tables_only;
    struct run_as_owner saved;
    s->txn.tables_only = true; /* An index may have the results of the other library. */
    s->txn.validation_depth = s->routine_depth + 1;
    s->view_state.stamp++;
    run_as_owner_begin(s, table->owner, &saved);
    int rc = run_as_owner_end(s, &saved, ddl_find_any_row(d, sql, is_found, err), err);
    s->txn.tables_only = was_tables_only;
    s->txn.validation_depth = 0;
    s->view_state.stamp++;
    return rc;
}

static int put_condition(struct ddl *d, const struct cat_object *table, struct row_condition c,
                         struct buf *out, struct err *err)
{
    switch (c.kind) {
    case ROW_CHECK:
        return put_violation(d, c.check->check_expr, table->oid, out, err);
    case ROW_DOMAIN:
        return put_domain_violation(d, c.rule, c.column, out, err);
    case ROW_GENERATED:
        return put_generated(d, table, c.column, out, err);
    case ROW_BOUNDS:
        return put_bounds(d, table, out, err);
    case ROW_ALL:
        break;
    }

    int rc = put_checks(d, table, out, err);
    for (uint32_t i = 0; !rc && i < table->relation->n_columns; i++)
        rc = put_generated(d, table, &table->relation->columns[i], out, err);
    return rc ? rc : put_bounds(d, table, out, err);
}

int invalid_row_find(struct ddl *d, const struct cat_object *table, struct row_condition condition,
                     bool *is_found, struct err *err)
{
    struct buf violations = {0};
    struct writer_settings settings;
    *is_found = false;
    writer_settings_init(&settings, d, table, 0);
    int rc = writer_settings_enter(&settings, d, 0, err);
    if (!rc)
        rc = put_condition(d, table, condition, &violations, err);
    if (!rc && violations.len)
        rc = run_query(d, table, buf_text(&violations), is_found, err);
    buf_done(&violations);
    return writer_settings_leave(&settings, d, rc, err);
}
