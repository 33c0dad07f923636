/* rewrite_binding.c: checks that a statement that is planned again has kept its meaning (A11). */
#include <string.h>

#include "parser/words.h"
#include "planner/catalog/catalog_type.h"
#include "server/schema/rewrite/rewrite.h"
#include "types/stored/stored_text.h"

static int fail(const struct cat_object *table, const char *detail, struct err *err)
{
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "could not continue to rewrite table \"%s\"",
            table->name);
    err_detail(err, "%s", detail);
    return err_hint(err, "The statement has had no effect. Check it before you run it again.");
}

/* ---- the parts of the sources ---- */

/* Returns the OID of the constraint or index with this name, or 0. */
static uint32_t find_part(const struct cat_relation *r, const char *name)
{
    for (uint32_t i = 0; i < r->n_constraints; i++)
        if (strcmp(r->constraints[i].name, name) == 0)
            return r->constraints[i].oid;
    for (uint32_t i = 0; i < r->n_indexes; i++)
        if (strcmp(r->indexes[i].name, name) == 0)
            return r->indexes[i].oid;
    return 0;
}

struct comparison {
    const struct conversion *conversion;
    const struct cat_relation *now;
    bool has_client;
    const char *changed_name;
};

static bool is_same_column(const struct comparison *c, const struct cat_column *was)
{
    const struct cat_column *is = cat_column_named(c->now, was->name);
    const char *value = c->conversion->values[was - c->conversion->source->relation->columns];
    if (!is || is->attnum != was->attnum)
        return false;
    return (c->has_client && value && !*value) ||
           (cat_column_declared(is) == cat_column_declared(was) && is->typmod == was->typmod);
}

static void compare_name(void *arg, const char *name, bool is_called)
{
    struct comparison *c = arg;
    const struct cat_relation *source = c->conversion->source->relation;
    const struct cat_column *column = is_called ? NULL : cat_column_named(source, name);
    uint32_t was = find_part(source, name), is = find_part(c->now, name);
    if ((column && !is_same_column(c, column)) || (!c->has_client && was && is && was != is))
        c->changed_name = name;
}

int rewrite_check_names(struct ddl *d, const struct rewrite_plan *plan, bool has_client,
                        struct err *err)
{
    if (!plan->table_count)
        return 0;
    /* The other tables get their changes from the first one. */
    const struct conversion *conversion = &plan->tables[0].conversion;
    const struct cat_object *now = catalog_find(d->view->catalog, conversion->source->oid);
    if (!now)
        return 0;
    struct comparison c = {conversion, now->relation, has_client};
    words_visit(plan->sql, d->arena, compare_name, &c);
    if (!c.changed_name)
        return 0;
    return fail(
        now,
        arena_printf(d->arena, "Another statement has changed or replaced \"%s\".", c.changed_name),
        err);
}

/* ---- other objects ---- */

static void add_references(struct ddl *d, const char *text, struct ddl_oids *oids)
{
    for (struct stored_ref ref = stored_text_refs(text); stored_text_next(&ref);)
        if (ref.kind == STORED_OBJECT || ref.kind == STORED_RELATION_CONSTANT)
            ddl_oids_add(oids, ref.oid, d->arena);
}

/* Returns the objects to which the new values and constraints refer. */
static struct ddl_oids list_objects(struct ddl *d, const struct conversion *c)
{
    const struct cat_relation *from = c->source->relation, *to = c->target->relation;
    struct ddl_oids oids = {0};
    for (uint32_t i = 0; i < to->n_columns; i++) {
        if (!c->values[i] && i < from->n_columns)
            continue;
        ddl_oids_add(&oids, cat_column_declared(&to->columns[i]), d->arena);
        ddl_oids_add(&oids, to->columns[i].collation, d->arena);
        add_references(d, c->values[i], &oids);
        add_references(d, to->columns[i].generated_expr, &oids);
    }
    for (uint32_t i = 0; i < to->n_constraints; i++) {
        if (find_part(from, to->constraints[i].name) == to->constraints[i].oid)
            continue;
        ddl_oids_add(&oids, to->constraints[i].ref_table, d->arena);
        add_references(d, to->constraints[i].check_expr, &oids);
    }
    return oids;
}

int rewrite_check_objects(struct ddl *d, const struct rewrite_plan *plan,
                          const struct rewrite_plan *next, struct err *err)
{
    if (!plan->table_count || !next->table_count || !plan->tables[0].conversion.is_bound)
        return 0;
    struct ddl_oids known = list_objects(d, &plan->tables[0].conversion),
                    used = list_objects(d, &next->tables[0].conversion);
    for (uint32_t i = 0; i < next->sequence_count; i++)
        ddl_oids_add(&known, next->sequences[i]->oid, d->arena);
    for (uint32_t i = 0; i < used.count; i++)
        if (used.items[i] >= CATALOG_OID_FIRST && !ddl_oids_has(&known, used.items[i]))
            return fail(next->tables[0].conversion.source,
                        "A name in the statement now stands for another object.", err);
    return 0;
}
