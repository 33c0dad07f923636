/* invalid_row.c: builds and runs one query for all ways in which a row can be invalid. */
#include "server/sql/ddl/rows/invalid_row.h"

#include "parser/ast_print.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/deparse/system_def.h"
#include "server/sql/session/run_as_owner.h"
#include "types/type/collator_nested.h"

static bool has_text(const struct cat_column *c)
{
    return !c->dropped && (collator_takes(c->type_oid) || collator_nested_takes(c->type_oid));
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

int invalid_row_find(struct ddl *d, const struct cat_object *table, bool *is_found, struct err *err)
{
    struct buf violations = {0};
    *is_found = false;
    int rc = put_violations(d, table, &violations, err);
    if (!rc && violations.len) {
        const char *schema = catalog_view_namespace_name(d->view, table->namespace_oid);
        const char *sql =
            arena_printf(d->arena, "SELECT 1 FROM ONLY %s.%s WHERE false%s LIMIT 1",
                         ast_print_name(d->arena, schema), ast_print_name(d->arena, table->name),
                         buf_text(&violations));
        struct run_as_owner saved;
        run_as_owner_begin(d->s, table->owner, &saved);
        rc = run_as_owner_end(d->s, &saved, ddl_run_latest(d, sql, note_row, is_found, err), err);
    }
    buf_done(&violations);
    return rc;
}
