/* index_status.c: describes stale indexes, and what their rebuilds wait for. */
#include "server/status/index_status.h"

#include <string.h>

#include "planner/catalog/catalog_trait.h"
#include "server/catalog/node_catalog.h"
#include "storage/tablet/store.h"
#include "types/func/library_version.h"

enum { NAMED_MAX = 10 };

static const char *explain(struct sql_node *node, const char *stamp, enum library_fit fit,
                           struct arena *arena)
{
    const char *own;
    struct err err;
    if (library_stamp_own(stamp, arena, &own, &err))
        return arena_printf(arena, "is neither read nor written: %s", err.message);

    bool is_refused = fit == LIBRARY_FIT_REFUSED;
    bool needs_upgrade = !is_refused && store_level(node->store) < LIBRARY_DATA_LEVEL &&
                         strcmp(library_stamp_without_data(own, arena), own) != 0;
    return arena_printf(arena,
                        "%s until it is rebuilt, which starts when %s (built with %s, this "
                        "node has %s)",
                        is_refused ? "refuses writes" : "is not read",
                        needs_upgrade ? "the upgrade is finalized"
                                      : "all nodes have the same libraries",
                        library_stamp_builder(stamp, arena), own);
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
            if (fit == LIBRARY_FIT_CURRENT || x->retired || ++count > NAMED_MAX)
                continue;
            add(arg, arena_printf(&arena, "index %s of database %s %s", x->name, database->name,
                                  explain(node, x->keys->libraries, fit, &arena)));
        }
        task_tick(task, table->relation->n_indexes);
    }
    if (count > NAMED_MAX)
        add(arg, arena_printf(&arena, "%u more indexes wait for a rebuild", count - NAMED_MAX));

    arena_done(&arena);
    catalog_unref(catalog);
}
