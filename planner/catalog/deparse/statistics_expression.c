/* statistics_expression.c: lists and numbers the expressions that have statistics. */
#include "planner/catalog/deparse/statistics_expression.h"

#include <string.h>

#include "base/hash.h"
#include "planner/catalog/deparse/extended_statistics.h"
#include "planner/catalog/index_kind.h"

enum { NUMBER_COUNT = 1 << 30 };

static int32_t number_expression(const struct cat_relation *r, const char *bound)
{
    uint64_t hash = hash_bytes(bound, strlen(bound), 0);
    for (const struct cat_column *c = r->columns; c < r->columns + r->n_columns; c++)
        if (bound_uses(bound, c->attnum))
            hash = hash_combine(hash, c->type_oid);
    return -NUMBER_COUNT - (int32_t)(hash % NUMBER_COUNT);
}

static void add_expression(struct statistics_expression **link, const struct cat_relation *r,
                           const char *bound, struct arena *arena)
{
    int32_t attnum = number_expression(r, bound);
    for (; *link; link = &(*link)->next)
        if ((*link)->attnum == attnum)
            return;
    *link = arena_new(arena, struct statistics_expression);
    (*link)->bound = arena_strdup(arena, bound);
    (*link)->attnum = attnum;
}

struct statistics_expression *statistics_expression_list(const struct catalog_view *view,
                                                         const struct cat_object *table,
                                                         struct arena *arena)
{
    const struct cat_relation *r = table->relation;
    struct statistics_expression *list = NULL;
    for (const struct cat_index *x = r->indexes; x < r->indexes + r->n_indexes; x++)
        for (uint32_t k = 0; x->valid && !x->predicate && k < x->n_keys; k++)
            if (x->keys[k].expr)
                add_expression(&list, r, x->keys[k].expr, arena);
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = catalog_view_next_dependant(view, table->oid, &at));) {
        if (obj->class_oid != CLASS_COLUMN_GROUP || obj->parent_oid != table->oid)
            continue;
        struct column_group group = column_group_of(obj);
        for (uint32_t i = 0; i < group.expression_count; i++)
            add_expression(&list, r, group.expressions[i], arena);
    }
    return list;
}

const struct stat_column *statistics_expression_find(const struct cat_relation *r,
                                                     const char *bound)
{
    return r->statistics ? stat_column_of(r->statistics, number_expression(r, bound)) : NULL;
}

bool statistics_expression_any(const struct stat_table *statistics)
{
    for (uint32_t i = 0; statistics && i < statistics->n_columns; i++)
        if (statistics->columns[i].attnum <= -NUMBER_COUNT)
            return true;
    return false;
}
