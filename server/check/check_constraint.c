/* check_constraint.c: verifies CHECK constraints, foreign keys and partition bounds. Each is
 * verified by one query that counts the violating rows. The repair command uses the same condition
 * as that query. */
#include "planner/canonical/canonical.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/deparse/system_def.h"
#include "planner/catalog/older_results.h"
#include "planner/catalog/relation_part.h"
#include "planner/catalog/relkind.h"
#include "server/check/check_sweep.h"
#include "server/query/constraint/foreign.h"
#include "server/query/constraint/foreign_period.h"
#include "server/query/portal/portal.h"
#include "server/schema/rows/invalid_row.h"
#include "server/session/run_as_owner.h"
#include "server/upgrade/repair/array_type.h"
#include "types/type/extension.h"

int check_put_expression(struct check *c, enum check_text form, const char *stored,
                         uint32_t table_oid, struct buf *out, struct err *err)
{
    struct catalog_view view = *c->d.view;
    if (form == CHECK_TEXT_QUERY) {
        view.is_trusted = true;
        return system_def_expr(&view, stored, table_oid, out, err);
    }
    struct session_host host;
    view.search_path = &(uint32_t){OID_PG_CATALOG}; /* An empty path would stand for a dump. */
    view.n_search_path = 1;
    session_host_init(&host, c->d.s, &view, 0);
    /* Use the default output settings, so that every session parses the printed text the same way.
     */
    struct type_env env = type_env_default;
    env.names = host.host.env.names;
    env.names_ctx = host.host.env.names_ctx;
    view.env = &env;
    view.analyzer = &canonical_analyzer;
    return system_def_expr(&view, stored, table_oid, out, err);
}

static int take_count(void *count, struct batch *batch, struct err *err)
{
    if (batch_count(batch))
        *(uint64_t *)count = (uint64_t)vec_datum(&batch->cols[0], batch_row(batch, 0)).u.i64;
    return 0;
}

int check_count_rows(struct check *c, const char *condition, uint64_t *count, struct err *err)
{
    struct session *s = c->d.s;
    const char *sql = arena_printf(
        c->d.arena, "SELECT pg_catalog.count(*) FROM ONLY %s AS c WHERE %s(%s)", c->table_name,
        c->ctids ? "c.ctid OPERATOR(pg_catalog.=) ANY ($1) AND " : "", condition);
    bool was_tables_only = s->txn.tables_only;
    struct run_as_owner saved;
    /* Do not use secondary indexes, because a corrupt index would hide rows. */
    s->txn.tables_only = true;
    s->txn.validation_depth = s->routine_depth + 1;
    s->view_state.stamp++;
    run_as_owner_begin(s, c->table->owner, &saved);
    int rc = c->ctids ? statement_run_text(c->d.task, s, sql, &(uint32_t){TYPE_TID_ARRAY}, c->ctids,
                                           1, take_count, count, err)
                      : ddl_run_latest(&c->d, sql, take_count, count, err);
    rc = run_as_owner_end(s, &saved, rc, err);
    s->txn.tables_only = was_tables_only;
    s->txn.validation_depth = 0;
    s->view_state.stamp++;
    return rc;
}

const char *check_delete_rows(struct check *c, const char *condition)
{
    return arena_printf(c->d.arena, "DELETE FROM ONLY %s AS c WHERE %s;", c->table_name, condition);
}

/* ---- CHECK and FOREIGN KEY ---- */

static void put_column(struct buf *out, const char *before, const struct cat_object *table,
                       int32_t attnum)
{
    buf_put_text(out, before);
    system_def_name(out, cat_column_at(table->relation, attnum)->name);
}

static int put_orphan_condition(struct check *c, const struct cat_constraint *key, struct buf *out,
                                struct err *err)
{
    if (ddl_lock_object(&c->d, key->ref_table, KV_ACCESS_SHARE, err))
        return err->code;
    const struct cat_object *parent = catalog_view_object(c->d.view, key->ref_table);
    if (bug_if(!parent, err))
        return err->code;
    for (uint32_t i = 0; i < key->n_columns; i++) {
        const char *between = key->match == 'f' ? " OR c." : " AND c.";
        put_column(out, i ? between : "(c.", c->table, key->columns[i]);
        buf_put_text(out, " IS NOT NULL");
    }
    if (key->has_period) {
        buf_put_text(out, ") AND ");
        foreign_period_put_test(c->d.view, c->table, key, PERIOD_ROW_UNCOVERED, out);
        return 0;
    }
    buf_printf(out, ") AND NOT EXISTS (SELECT FROM %s%s AS p WHERE ",
               is_partitioned(parent) ? "" : "ONLY ",
               check_qualify(c, parent->namespace_oid, parent->name));
    for (uint32_t i = 0; i < key->n_columns; i++) {
        uint32_t own_type = cat_column_at(c->table->relation, key->columns[i])->type_oid;
        uint32_t key_type = cat_column_at(parent->relation, key->ref_columns[i])->type_oid;
        put_column(out, i ? " AND p." : "p.", parent, key->ref_columns[i]);
        put_column(out, " = c.", c->table, key->columns[i]);
        buf_put_text(out, foreign_cast(own_type, key_type));
    }
    buf_put_text(out, ")");
    return 0;
}

/* Sets *condition to a condition that is true for the rows that violate the constraint. */
static int print_violation(struct check *c, enum check_text form,
                           const struct cat_constraint *constraint, const char **condition,
                           struct err *err)
{
    bool is_key = constraint->kind == CONTYPE_FOREIGN;
    struct buf text = {0};
    buf_put_text(&text, is_key ? "" : "NOT (");
    int rc = is_key
                 ? put_orphan_condition(c, constraint, &text, err)
                 : check_put_expression(c, form, constraint->check_expr, c->table->oid, &text, err);
    buf_put_text(&text, is_key ? "" : ")");
    *condition = check_take_text(c, &text);
    return rc;
}

static int check_one(struct check *c, const void *subject, struct err *err)
{
    const struct cat_constraint *constraint = subject;
    bool is_key = constraint->kind == CONTYPE_FOREIGN;
    const char *condition;
    uint64_t count = 0;
    check_progress(c, "constraint %s", constraint->name);
    if (print_violation(c, CHECK_TEXT_QUERY, constraint, &condition, err) ||
        check_count_rows(c, condition, &count, err))
        return err->code;
    c->constraint_count++;
    if (!count)
        return 0;
    if (print_violation(c, CHECK_TEXT_REPAIR, constraint, &condition, err))
        return err->code;
    const char *what = arena_printf(c->d.arena, "rows that violate %s constraint %s: %llu",
                                    is_key ? "foreign key" : "check",
                                    check_quote(c, constraint->name), (unsigned long long)count);
    check_add_finding(c, (struct finding){is_key ? "foreign_key" : "check", constraint->name, what,
                                          check_as_owner(c, check_delete_rows(c, condition))});
    return 0;
}

/* ---- partition bounds ---- */

/* Returns a statement that deletes the rows that satisfy `condition` and inserts them again through
 * the root of the partition tree. */
static const char *move_rows(struct check *c, const struct cat_object *root, const char *condition)
{
    const struct cat_relation *r = c->table->relation;
    struct buf list = {0};
    for (const struct cat_column *column = r->columns; column < r->columns + r->n_columns; column++)
        if (!column->dropped && !column->generated_expr)
            put_column(&list, list.len ? ", " : "", c->table, column->attnum);
    const char *columns = check_take_text(c, &list);
    return arena_printf(c->d.arena,
                        "WITH moved AS (DELETE FROM ONLY %s AS c WHERE %s RETURNING %s) "
                        "INSERT INTO %s (%s) OVERRIDING SYSTEM VALUE SELECT * FROM moved;",
                        c->table_name, condition, columns,
                        check_qualify(c, root->namespace_oid, root->name), columns);
}

/* Sets *condition to a condition that is true for the rows outside the current table's bounds. */
static int print_outside(struct check *c, enum check_text form, const char **condition,
                         struct err *err)
{
    const struct cat_object *below = c->table, *parent;
    struct buf text = {0};
    int rc = 0;
    for (; !rc && (parent = partition_parent(c->d.view, below)); below = parent) {
        struct buf stored = {0};
        partition_put_condition(c->d.view, parent, &below->relation->partition_bound, &stored);
        buf_put_text(&text, text.len ? " OR NOT (" : "NOT (");
        rc = check_put_expression(c, form, check_take_text(c, &stored), parent->oid, &text, err);
        buf_put_text(&text, ")");
    }
    *condition = check_take_text(c, &text);
    return rc;
}

static int check_bounds(struct check *c, const void *partition, struct err *err)
{
    const struct cat_object *root = partition, *parent;
    const char *condition;
    uint64_t count = 0;
    check_progress(c, "partition bounds");
    if (print_outside(c, CHECK_TEXT_QUERY, &condition, err) ||
        check_count_rows(c, condition, &count, err))
        return err->code;
    c->constraint_count++;
    if (!count)
        return 0;
    if (print_outside(c, CHECK_TEXT_REPAIR, &condition, err))
        return err->code;
    while ((parent = partition_parent(c->d.view, root)))
        root = parent;
    const char *what = arena_printf(c->d.arena, "rows outside the bounds of the partition: %llu",
                                    (unsigned long long)count);
    check_add_finding(c, (struct finding){"partition", c->table->name, what,
                                          check_as_owner(c, move_rows(c, root, condition))});
    return 0;
}

struct check_step check_constraint_step(const struct check *c, uint32_t at)
{
    if (at == c->table->relation->n_constraints)
        return (struct check_step){"partition bounds", 0, check_bounds, c->table};
    const struct cat_constraint *constraint = &c->table->relation->constraints[at];
    return (struct check_step){constraint->name, constraint->oid, check_one, constraint};
}

static int run_step(struct check *c, uint32_t at, struct err *err)
{
    if (!check_job_begin_step(c))
        return 0;
    if (check_sweep_has_passed(c, SWEEP_CONSTRAINT, at))
        c->constraint_count++;
    else if (check_run_step(c, check_constraint_step(c, at), err))
        return err->code;
    return check_job_end_step(c, err);
}

int check_constraints(struct check *c, struct err *err)
{
    const struct cat_relation *r = c->table->relation;
    for (uint32_t i = 0; i < r->n_constraints; i++) {
        const struct cat_constraint *k = &r->constraints[i];
        if ((k->kind == CONTYPE_CHECK || k->kind == CONTYPE_FOREIGN) && k->validated &&
            run_step(c, i, err))
            return err->code;
    }
    return is_partition(c->table) ? run_step(c, r->n_constraints, err) : 0;
}

/* ---- the values of columns ---- */

/* Sets *condition to a condition that is true for the rows whose generated value is outdated. */
static int print_outdated(struct check *c, enum check_text form, const struct cat_column *column,
                          const char **condition, struct err *err)
{
    struct buf text = {0};
    buf_printf(&text, "c.%s::pg_catalog.text IS DISTINCT FROM (", check_quote(c, column->name));
    int rc = check_put_expression(c, form, column->generated_expr, c->table->oid, &text, err);
    buf_put_text(&text, ")::");
    if (extension_has(column->type_oid))
        buf_put_text(&text, "pg_catalog.text");
    else
        type_format(column->type_oid, column->typmod, &text);
    buf_put_text(&text, "::pg_catalog.text");
    *condition = check_take_text(c, &text);
    return rc;
}

static int check_generated_column(struct check *c, const struct cat_column *column, struct err *err)
{
    const char *condition = NULL;
    uint64_t count = 0;
    check_progress(c, "column %s", column->name);
    if (print_outdated(c, CHECK_TEXT_QUERY, column, &condition, err) ||
        check_count_rows(c, condition, &count, err))
        return err->code;
    if (!count)
        return 0;

    if (print_outdated(c, CHECK_TEXT_REPAIR, column, &condition, err))
        return err->code;
    const char *name = check_quote(c, column->name);
    const char *what = arena_printf(c->d.arena, "rows whose generated column %s is outdated: %llu",
                                    name, (unsigned long long)count);
    const char *repair = arena_printf(c->d.arena, "UPDATE ONLY %s AS c SET %s = DEFAULT WHERE %s;",
                                      c->table_name, name, condition);
    check_add_finding(c,
                      (struct finding){"generated", column->name, what, check_as_owner(c, repair)});
    return 0;
}

/* Only the user knows the right values, so the repair does what finalizing the upgrade would. */
static int check_domain_rule(struct check *c, const struct cat_column *column,
                             struct domain_rule rule, struct err *err)
{
    bool is_violated = false;
    struct row_condition condition = {ROW_DOMAIN, .column = column, .rule = rule};
    int rc = invalid_row_find(&c->d, c->table, condition, &is_violated, err);
    if (rc || !is_violated)
        return rc;

    const char *domain = check_qualify(c, rule.domain->namespace_oid, rule.domain->name);
    const char *name = check_quote(c, rule.name);
    struct buf text = {0};
    buf_printf(&text, "ALTER DOMAIN %s DROP CONSTRAINT IF EXISTS %s; ", domain, name);
    buf_printf(&text, "ALTER DOMAIN %s ADD CONSTRAINT %s CHECK (", domain, name);
    rc = check_put_expression(c, CHECK_TEXT_REPAIR, rule.check, 0, &text, err);
    buf_put_text(&text, ") NOT VALID;");
    const char *repair = check_take_text(c, &text);

    const char *what = arena_printf(c->d.arena, "column %s violates check %s of domain %s",
                                    check_quote(c, column->name), name, domain);
    if (!rc)
        check_add_finding(c, (struct finding){"check", rule.name, what, repair});
    return rc;
}

/* These values are computed again only after an upgrade, because a user may have replaced a
 * function on purpose. */
static int check_older_results(struct check *c, const struct cat_column *column, struct err *err)
{
    if (column->dropped || c->table->relation->results == RESULTS_CURRENT)
        return 0;

    struct domain_rule rule;
    for (uint32_t i = 0; ddl_domain_value_rule(&c->d, column, i, &rule); i++)
        if (check_skip_on_error(c, rule.name, check_domain_rule(c, column, rule, err), err))
            return err->code;

    bool is_generated = column->generated_expr && !column->is_virtual;
    return is_generated ? check_generated_column(c, column, err) : 0;
}

static const char *make_array_repair(struct check *c, const struct cat_column *column,
                                     const char *condition)
{
    if (cat_relkind(c->table->relation) == 'm')
        return arena_printf(c->d.arena, "REFRESH MATERIALIZED VIEW %s;", c->table_name);
    const char *name = check_quote(c, column->name);
    const char *value =
        column->generated_expr ? "DEFAULT" : arena_printf(c->d.arena, "c.%s::text::text[]", name);
    return check_as_owner(c, arena_printf(c->d.arena, "UPDATE ONLY %s AS c SET %s = %s WHERE %s;",
                                          c->table_name, name, value, condition));
}

static int check_array_column(struct check *c, const struct cat_column *column, struct err *err)
{
    const char *name = check_quote(c, column->name);
    const char *condition =
        array_type_find_wrong(column, arena_printf(c->d.arena, "c.%s", name), c->d.arena);
    if (!condition)
        return 0;

    uint64_t count = 0;
    check_progress(c, "column %s", column->name);
    int rc = check_count_rows(c, condition, &count, err);
    if (rc || !count)
        return rc;
    const char *what =
        arena_printf(c->d.arena, "rows whose array in column %s has the wrong element type: %llu",
                     name, (unsigned long long)count);
    check_add_finding(
        c, (struct finding){"array", column->name, what, make_array_repair(c, column, condition)});
    return 0;
}

int check_columns(struct check *c, struct err *err)
{
    const struct cat_relation *r = c->table->relation;
    for (uint32_t i = 0; !r->unpopulated && i < r->n_columns; i++) {
        const struct cat_column *column = &r->columns[i];
        int rc = check_array_column(c, column, err);
        if (!rc)
            rc = check_older_results(c, column, err);
        if (check_skip_on_error(c, column->name, rc, err))
            return err->code;
    }
    return 0;
}
