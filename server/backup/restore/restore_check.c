/* restore_check.c: finds the rules that restored rows violate. */
#include "server/backup/restore/restore_check.h"

#include "parser/ast_print.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/deparse/system_def.h"
#include "server/backup/restore/restore_locale.h"
#include "server/schema/partition/ddl_partition.h"
#include "server/schema/rows/writer_settings.h"
#include "server/session/run_as_owner.h"
#include "types/stored/stored_name.h"
#include "types/type/extension.h"

struct check {
    struct restore_plan *p;
    struct ddl *d;
    bool has_other_locale;
    struct intmap doubtful; /* The types whose saved values may be invalid, by their new OIDs. */
    const struct cat_object *table;
    bool is_orphan; /* The table has lost its owner, and belongs to the restoring superuser. */
};

static int refuse(const struct check *c, const char *reason, struct err *err)
{
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "cannot restore table \"%s\"%s: %s",
            c->table->name, c->has_other_locale ? " into a database with another locale" : "",
            reason);
    return err_hint(
        err, "Restore its database with --database and --as, and copy the table with pg_dump.");
}

static int refuse_rows(const struct check *c, struct err *err)
{
    return refuse(c, "some of its rows would be invalid", err);
}

/* ---- leaving out a domain ---- */

static bool is_below(const struct cat_object *table, uint32_t oid)
{
    for (uint32_t i = 0; i < table->relation->n_parents; i++)
        if (table->relation->parents[i] == oid)
            return true;
    return table->parent_oid == oid;
}

static int remove_domain(struct ddl *d, uint32_t oid, const char *name, struct err *err)
{
    const struct cat_object *table = catalog_view_object(d->view, oid);
    struct cat_object *copy = cat_object_copy(table);
    struct cat_column *column = (struct cat_column *)cat_column_named(copy->relation, name);
    if (column)
        column->domain_oid = copy->relation->of_type = 0;
    return ddl_put(d, table, copy, err);
}

/* Partitions and children must match their parents, so all related tables change together. */
static int leave_out_domain(struct check *c, const char *name, struct err *err)
{
    const struct cat_object *table, *other;
    struct intmap related;
    int rc = 0;
    restore_plan_lose(c->p, "the domain of column \"%s\" of \"%s\", because some rows violate it",
                      name, c->table->name);
    intmap_init(&related);
    intmap_put(&related, c->table->oid, (void *)c->table);
    for (size_t next = 0; !rc && (table = restore_plan_next(&related, &next));) {
        for (size_t at = 0; (other = restore_plan_next(&c->p->objects, &at));
             task_tick(c->d->task, 1))
            if (other->relation && (is_below(other, table->oid) || is_below(table, other->oid)))
                intmap_put(&related, other->oid, (void *)other);
        rc = remove_domain(c->d, table->oid, name, err);
    }
    intmap_done(&related);
    return rc;
}

/* ---- finding violations ---- */

/* Sets *is_found if the condition is false for a row, or if a value violates a domain in it. */
static int find_violation(struct check *c, const char *condition, bool *is_found, struct err *err)
{
    struct ddl *d = c->d;
    struct run_as_owner saved;
    const char *sql = arena_printf(d->arena, "SELECT 1 FROM ONLY %s %s WHERE NOT (%s) LIMIT 1",
                                   stored_name_quoted(d->arena, c->table->oid),
                                   ast_print_name(d->arena, c->table->name), condition);
    struct writer_settings settings;
    bool runs_code = likely_schemas_are_needed(d, c->table, 0);
    if (runs_code)
        writer_settings_init(&settings, d, c->table, 0);
    int rc = runs_code ? writer_settings_enter(&settings, d, 0, err) : 0;
    run_as_owner_begin(d->s, c->table->owner, &saved);
    if (!rc)
        rc = ddl_find_any_row(d, sql, is_found, err);
    if (rc == ERR_CHECK_VIOLATION || rc == ERR_NOT_NULL_VIOLATION) {
        err_clear(err);
        *is_found = true;
        rc = 0;
    }
    rc = run_as_owner_end(d->s, &saved, rc, err);
    return runs_code ? writer_settings_leave(&settings, d, rc, err) : rc;
}

static int find_stored_violation(struct check *c, const char *stored, uint32_t table_oid,
                                 bool *is_found, struct err *err)
{
    struct buf sql = {0};
    int rc = system_def_expr(c->d->view, stored, table_oid, &sql, err);
    if (!rc)
        rc = find_violation(c, buf_text(&sql), is_found, err);
    buf_done(&sql);
    return rc;
}

static const char *format_type(const struct check *c, uint32_t type, int32_t typmod)
{
    struct buf name = {0};
    if (extension_has(type))
        stored_name_put(&name, type);
    else
        type_format(type, typmod, &name);
    return arena_take_text(c->d->arena, &name);
}

/* Casts the values of a column to the type `through`, and from there to `type`. */
static int find_invalid_value(struct check *c, const struct cat_column *column, uint32_t through,
                              uint32_t type, bool *is_found, struct err *err)
{
    struct arena *arena = c->d->arena;
    if (!intmap_get(&c->doubtful, user_type_object(type)))
        return 0;
    if (c->is_orphan)
        return refuse(c, "its values must be checked as its owner, which does not exist", err);
    const char *cast = arena_printf(
        arena, "pg_catalog.num_nulls(%s::%s::%s) OPERATOR(pg_catalog.<) 2",
        ast_print_name(arena, column->name), format_type(c, through, -1), format_type(c, type, -1));
    return find_violation(c, cast, is_found, err);
}

static int check_types(struct check *c, const struct cat_column *column, struct err *err)
{
    bool is_found = false;
    if (find_invalid_value(c, column, TYPE_TEXT, column->type_oid, &is_found, err))
        return err->code;
    if (is_found)
        return refuse(c,
                      arena_printf(c->d->arena,
                                   "a field of column \"%s\" has values outside its domain",
                                   column->name),
                      err);
    int rc = find_invalid_value(c, column, column->type_oid, column->domain_oid, &is_found, err);
    if (rc || !is_found)
        return rc;
    return c->has_other_locale ? refuse_rows(c, err) : leave_out_domain(c, column->name, err);
}

static int check_generated(struct check *c, const struct cat_column *column, struct err *err)
{
    struct buf sql = {0};
    bool is_found = false;
    buf_printf(&sql, "%s::pg_catalog.text IS NOT DISTINCT FROM (",
               ast_print_name(c->d->arena, column->name));
    int rc = system_def_expr(c->d->view, column->generated_expr, c->table->oid, &sql, err);
    buf_printf(&sql, ")::%s::pg_catalog.text", format_type(c, column->type_oid, column->typmod));
    if (!rc)
        rc = find_violation(c, buf_text(&sql), &is_found, err);
    buf_done(&sql);
    return rc || !is_found ? rc : refuse_rows(c, err);
}

static int check_bounds(struct check *c, struct err *err)
{
    const struct cat_object *table = c->table, *parent;
    bool is_found = false;
    int rc = 0;
    if (c->is_orphan && likely_schemas_are_needed(c->d, table, 0))
        return refuse(c, "its partition key runs code of a role that does not exist", err);
    for (; !rc && (parent = partition_parent(c->d->view, table)); table = parent) {
        struct buf bound = {0};
        partition_put_lenient_condition(c->d->view, parent, &table->relation->partition_bound,
                                        &bound);
        rc = find_stored_violation(c, buf_text(&bound), parent->oid, &is_found, err);
        buf_done(&bound);
    }
    return rc || !is_found ? rc : refuse(c, "some of its rows belong to another partition", err);
}

static int check_table(struct check *c, struct err *err)
{
    const struct cat_relation *r = c->table->relation;
    if (c->has_other_locale && ddl_partition_check_range(c->d, c->table, err))
        return err->code == ERR_INVALID_OBJECT_DEFINITION
                   ? refuse(c, arena_strdup(c->d->arena, err->message), err)
                   : (int)err->code;
    if (is_partitioned(c->table) || r->unpopulated || r->is_foreign)
        return 0;
    bool may_move = c->has_other_locale || c->p->has_other_code || c->p->names.count;
    int rc = may_move && is_partition(c->table) ? check_bounds(c, err) : 0;
    for (uint32_t i = 0; !rc && i < r->n_columns; i++) {
        const struct cat_column *column = &r->columns[i];
        if (column->dropped || column->is_virtual)
            continue;
        rc = check_types(c, column, err);
        if (!rc && c->has_other_locale && column->generated_expr)
            rc = check_generated(c, column, err);
    }
    for (uint32_t i = 0; !rc && c->has_other_locale && i < r->n_constraints; i++) {
        const struct cat_constraint *check = &r->constraints[i];
        bool is_found = false;
        if (check->check_expr && check->validated)
            rc = find_stored_violation(c, check->check_expr, c->table->oid, &is_found, err);
        if (!rc && is_found)
            rc = refuse_rows(c, err);
    }
    return rc;
}

/* Adds the types that contain one of `objects`, or only one of the domains among them. */
static void add_doubtful(struct check *c, const struct intmap *objects, bool is_domains_only)
{
    const struct cat_object *type, **holders;
    for (size_t at = 0; (type = restore_plan_next(objects, &at)); task_tick(c->d->task, 10))
        if (!is_domains_only || (type->type && type->type->n_constraints))
            for (uint32_t n = catalog_type_holders(c->d->view, type, c->d->arena, &holders);
                 n-- > 0;)
                intmap_put(&c->doubtful, holders[n]->oid, c);
}

int restore_check_rows(struct restore_plan *p, struct err *err)
{
    struct check c = {.p = p, .d = p->d, .has_other_locale = restore_locale_differs(p)};
    const struct cat_object *saved;
    int rc = 0;
    if (!restore_plan_joins_database(p))
        return 0;
    intmap_init(&c.doubtful);
    add_doubtful(&c, &p->stricter, false);
    if (c.has_other_locale) {
        add_doubtful(&c, &p->bound, true);
        add_doubtful(&c, &p->objects, true);
    }
    for (size_t at = 0; !rc && (saved = restore_plan_next(p->request->backup, &at));
         task_tick(p->d->task, 10)) {
        const struct cat_object *planned = intmap_get(&p->objects, saved->oid);
        if (!planned || !restore_plan_is_table(planned))
            continue;
        c.table = cat_object_ref(catalog_view_object(p->d->view, planned->oid));
        c.is_orphan =
            !restore_plan_has(p, saved->owner) && !restore_plan_find_role(p, saved->owner);
        rc = check_table(&c, err);
        cat_object_unref(c.table);
    }
    intmap_done(&c.doubtful);
    return rc;
}
