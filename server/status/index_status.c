/* index_status.c: describes stale indexes, and what their rebuilds wait for. */
#include "server/status/index_status.h"

#include "planner/catalog/catalog_trait.h"
#include "planner/catalog/older_results.h"
#include "server/catalog/node_catalog.h"
#include "storage/tablet/store.h"
#include "types/func/library_version.h"

enum { NAMED_MAX = 10 };

static const char *explain(struct sql_node *node, const struct cat_index *x, enum library_fit fit,
                           struct arena *arena)
{
    const char *stamp = x->keys->libraries;
    if (x->keys->results == RESULTS_OUTDATED)
        return "refuses new rows until it is rebuilt; upgrade all nodes, run REINDEX, and delete "
               "the duplicates that it names";
    if (x->keys->results == RESULTS_UNCOMPARED)
        return "refuses new rows until the upgrade has compared it with its table";
    if (fit == LIBRARY_FIT_CURRENT && store_level(node->store) < RESULTS_LEVEL)
        return "is not read until it is rebuilt, which starts when the upgrade is finalized";
    if (fit == LIBRARY_FIT_CURRENT)
        return "is not read until it is rebuilt, which waits for open and prepared transactions; "
               "if that fails, correct the rows that REINDEX names";

    const char *own;
    struct err err;
    if (library_stamp_own(stamp, arena, &own, &err))
        return arena_printf(arena, "is neither read nor written: %s", err.message);

    bool is_refused = fit == LIBRARY_FIT_REFUSED;
    return arena_printf(
        arena,
        "%s until it is rebuilt, which starts when all nodes have the same libraries "
        "(built with %s, this node has %s)",
        is_refused ? "refuses writes" : "is not read", library_stamp_builder(stamp, arena), own);
}

void index_status_list_problems(struct task *task, struct sql_node *node,
                                void (*add)(void *arg, const char *text), void *arg)
{
    struct catalog *catalog = node_catalog_get(node->catalog, NULL);
    const struct cat_object *table;
    struct arena arena;
    uint32_t count = 0;
    arena_init(&arena, NULL);

    for (uint64_t at = 0; (table = catalog_next_by_trait(catalog, TRAIT_LIBRARY, &at));) {
        const struct cat_object *database = catalog_find(catalog, table->db_oid);
        for (uint32_t i = 0; database && i < table->relation->n_indexes; i++) {
            const struct cat_index *x = &table->relation->indexes[i];
            enum library_fit fit = library_stamp_fit(x->keys->libraries, &arena);
            bool is_stale = fit != LIBRARY_FIT_CURRENT || x->keys->results >= RESULTS_AFFECTED;
            if (!is_stale || x->retired || ++count > NAMED_MAX)
                continue;
            add(arg, arena_printf(&arena, "index %s of database %s %s", x->name, database->name,
                                  explain(node, x, fit, &arena)));
        }
        if (database && table->relation->results == RESULTS_AFFECTED && ++count <= NAMED_MAX)
            add(arg, arena_printf(&arena,
                                  "table %s of database %s has rows that contradict its definition "
                                  "since the upgrade; \"cairnctl check\" prints their repair",
                                  table->name, database->name));
        task_tick(task, table->relation->n_indexes);
    }
    if (count > NAMED_MAX)
        add(arg,
            arena_printf(&arena, "%u more indexes or tables wait for a repair", count - NAMED_MAX));

    arena_done(&arena);
    catalog_unref(catalog);
}
