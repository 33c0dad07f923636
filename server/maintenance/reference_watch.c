/* reference_watch.c: tells the storage layer which tables are reference tables. */
#include "planner/catalog/catalog_trait.h"
#include "server/catalog/node_catalog.h"
#include "server/maintenance/maintenance.h"
#include "storage/kv_reference.h"

void reference_watch_tick(struct task *task, struct sql_node *node)
{
    struct catalog *catalog = node_catalog_get(node->catalog, NULL);
    const struct cat_object *table;
    struct buf schemas = {0};
    for (uint64_t at = 0; (table = catalog_next_by_trait(catalog, TRAIT_REFERENCE, &at));
         task_tick(task, 1))
        buf_put(&schemas, &table->relation->schema, sizeof(struct kv_schema *));
    kv_set_references(node->kv, (const void *)schemas.data,
                      schemas.len / sizeof(struct kv_schema *));
    buf_done(&schemas);
    catalog_unref(catalog);
}
