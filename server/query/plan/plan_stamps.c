/* plan_stamps.c: finds the indexes with library stamps among the objects of a plan. */
#include "server/query/plan/plan_stamps.h"

#include "planner/catalog/older_results.h"
#include "server/catalog/session_catalog.h"
#include "types/func/library_version.h"

static uint32_t count_indexes(const struct cat_object *object)
{
    return object && object->relation ? object->relation->n_indexes : 0;
}

void plan_stamps_classify(const struct catalog_view *view, struct cached_plan *plan)
{
    struct arena arena;
    arena_init(&arena, NULL);
    for (uint32_t i = 0; i < plan->n_depends; i++) {
        const struct cat_object *table = catalog_view_object(view, plan->depends[i]);
        bool writes = plan->locks[i] >= KV_ROW_EXCLUSIVE;
        for (uint32_t k = 0; k < count_indexes(table); k++) {
            const struct cat_index *x = &table->relation->indexes[k];
            plan->needs_admission |= writes && x->valid && x->keys->results == RESULTS_UNEXAMINED;
            if (!x->keys->libraries || x->retired)
                continue;
            plan->uses_stamped_index |= !library_stamp_is_stale(x->keys->libraries);
            plan->needs_admission |=
                writes && library_stamp_fit(x->keys->libraries, &arena) > LIBRARY_FIT_WRITABLE;
        }
    }
    arena_done(&arena);
}

static bool uses_storage(const struct cached_plan *plan, storage_id storage)
{
    uint32_t count;
    const struct kv_schema *const *schemas = exec_plan_schemas(plan->exec, &count);
    for (uint32_t i = 0; i < count; i++)
        if (schemas[i]->id == storage)
            return true;
    return false;
}

static bool is_stale(const struct cat_object *table, storage_id storage)
{
    for (uint32_t k = 0; k < count_indexes(table); k++)
        if (table->relation->indexes[k].storage == storage)
            return library_stamp_is_stale(table->relation->indexes[k].keys->libraries);
    return false;
}

bool plan_stamps_are_outdated(struct session *s, const struct cached_plan *plan,
                              const struct catalog *planned)
{
    uint64_t number;
    struct catalog *now = session_catalog_get(s, &number);
    struct arena arena;
    bool is_outdated = false;
    arena_init(&arena, NULL);

    for (uint32_t i = 0; now != planned && i < plan->n_depends; i++) {
        const struct cat_object *was = catalog_find(planned, plan->depends[i]);
        const struct cat_object *is = catalog_find(now, plan->depends[i]);
        for (uint32_t k = 0; was != is && k < count_indexes(was); k++) {
            const struct cat_index *x = &was->relation->indexes[k];
            is_outdated |= is_stale(is, x->storage) && uses_storage(plan, x->storage) &&
                           library_stamp_fit(x->keys->libraries, &arena) == LIBRARY_FIT_CURRENT;
        }
    }
    arena_done(&arena);
    catalog_unref(now);
    return is_outdated;
}
