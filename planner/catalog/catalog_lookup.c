/* catalog_lookup.c: lists the triggers, rules or policies of a relation. */
#include "planner/catalog/catalog_lookup.h"

#include <stdlib.h>

#include "planner/catalog/catalog.h"

static int compare_names(const void *a, const void *b)
{
    return strcmp((*(const struct cat_object *const *)a)->name,
                  (*(const struct cat_object *const *)b)->name);
}

uint32_t catalog_view_list_attached(const struct catalog_view *v, uint32_t class_oid, uint32_t oid,
                                    struct arena *arena, const struct cat_object ***out)
{
    const struct cat_object *obj;
    uint32_t n = 0;
    for (uint64_t at = 0; (obj = catalog_view_next_attached(v, oid, &at));)
        n += obj->class_oid == class_oid && obj->parent_oid == oid;
    *out = NULL;
    if (!n)
        return 0;
    *out = arena_array(arena, const struct cat_object *, n);
    n = 0;
    for (uint64_t at = 0; (obj = catalog_view_next_attached(v, oid, &at));)
        if (obj->class_oid == class_oid && obj->parent_oid == oid)
            (*out)[n++] = obj;
    qsort((void *)*out, n, sizeof(const struct cat_object *), compare_names);
    return n;
}
