/* not_null.c: finds, names and describes NOT NULL constraints. */
#include "planner/catalog/not_null.h"

#include <string.h>

#include "base/hashmap.h"
#include "planner/catalog/catalog_lookup.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/dependency.h"
#include "planner/catalog/object_name.h"
#include "planner/catalog/relkind.h"

struct cat_column *not_null_next(const struct cat_object *obj, const struct cat_column *previous)
{
    const struct cat_relation *r = obj->relation;
    if (obj->type)
        return !previous && obj->type->base.not_null ? &obj->type->base : NULL;
    if (!r || !cat_is_table_like(r) || r->system)
        return NULL;
    for (size_t i = previous ? (size_t)(previous - r->columns) + 1 : 0; i < r->n_columns; i++)
        if (not_null_is_enforced(&r->columns[i]))
            return &r->columns[i];
    return NULL;
}

struct cat_column *not_null_named(const struct cat_object *obj, const char *name)
{
    for (struct cat_column *c = NULL; (c = not_null_next(obj, c));)
        if (c->null_constraint.name && strcmp(c->null_constraint.name, name) == 0)
            return c;
    return NULL;
}

struct cat_column *not_null_visible(const struct catalog_view *view, const struct cat_object *obj,
                                    const char *name)
{
    struct cat_column *c = not_null_named(obj, name);
    return c && (view->pg_version >= PG_18 || c->null_constraint.is_explicit) ? c : NULL;
}

uint32_t not_null_count_parents(const struct catalog_view *view, const struct cat_object *table,
                                const struct cat_column *c)
{
    const struct cat_relation *r = table->relation;
    uint32_t count = 0;
    for (uint32_t i = 0; r && i < (r->partition_bound.n ? 1 : r->n_parents); i++) {
        const struct cat_object *parent =
            catalog_view_object(view, r->partition_bound.n ? table->parent_oid : r->parents[i]);
        count += parent && not_null_is_inheritable(cat_column_named(parent->relation, c->name));
    }
    return count;
}

/* Adds `name` to the set, and returns whether it was new. */
static bool reserve_name(struct hashmap *names, const char *name)
{
    return !hashmap_put(names, name, strlen(name), names);
}

static bool is_used_in_schema(const struct catalog_view *view, const struct cat_object *obj,
                              const char *name)
{
    const struct cat_object *other;
    uint64_t at = 0;
    while (view && (other = catalog_view_next_called_in(view, obj->namespace_oid, name, &at)))
        if (other->oid != obj->oid)
            return true;
    return false;
}

static const char *choose_name(const struct cat_object *obj, const struct cat_column *c,
                               const struct catalog_view *view, struct hashmap *names)
{
    for (uint32_t i = 0;; i++) {
        const char *label = i ? arena_printf(obj->arena, "not_null%u", i) : "not_null";
        const char *name = object_name_make(obj->arena, obj->name, c->name, label);
        if (is_used_in_schema(view, obj, name))
            continue;
        if (reserve_name(names, name))
            return name;
        if (i == 9) /* Many long column names can share a prefix. This keeps the search short. */
            i += (uint32_t)c->attnum;
    }
}

void not_null_assign_names(struct cat_object *obj, const struct catalog_view *view)
{
    const struct cat_relation *r = obj->relation;
    struct hashmap names;
    if (!not_null_next(obj, NULL))
        return;
    hashmap_init(&names);
    for (uint32_t i = 0; r && i < r->n_constraints; i++)
        (void)reserve_name(&names, r->constraints[i].name);
    for (uint32_t i = 0; obj->type && i < obj->type->n_constraints; i++)
        (void)reserve_name(&names, obj->type->constraints[i].name);
    for (struct cat_column *c = NULL; (c = not_null_next(obj, c));)
        if (c->null_constraint.name && !reserve_name(&names, c->null_constraint.name))
            c->null_constraint.name = NULL;
    for (struct cat_column *c = NULL; (c = not_null_next(obj, c));) {
        if (c->null_constraint.name)
            continue;
        c->null_constraint.name = choose_name(obj, c, view, &names);
        c->null_constraint.is_derived = !view;
        if (!view)
            c->null_constraint.inherited = c->inherited || (r && r->partition_bound.n);
    }
    hashmap_done(&names);
}

struct cat_constraint not_null_describe(const struct cat_object *obj, const struct cat_column *c)
{
    return (struct cat_constraint){.oid = cat_default_oid(obj, c),
                                   .name = c->null_constraint.name,
                                   .kind = 'n',
                                   .n_columns = obj->relation != NULL,
                                   .columns = (int32_t *)&c->attnum,
                                   .validated = c->not_null,
                                   .inherited = c->null_constraint.inherited,
                                   .no_inherit = c->null_constraint.no_inherit};
}

const struct cat_object *not_null_find(const struct catalog_view *view, uint32_t oid,
                                       const struct cat_column **column)
{
    const struct cat_object *obj;
    if (view->pg_version < PG_18)
        return NULL;
    for (uint64_t at = 0; (obj = catalog_view_next_with_part(view, oid, &at));)
        for (*column = NULL; (*column = not_null_next(obj, *column));)
            if (cat_default_oid(obj, *column) == oid)
                return obj;
    return NULL;
}
