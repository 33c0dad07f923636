/* system_rows_size.c: the columns relpages and reltuples of pg_class. */
#include "planner/catalog/system/system_rows_size.h"

#include "planner/catalog/declared_size.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/relkind.h"
#include "planner/stat/stat.h"

enum { PAGE_BYTES = 8192 };

static uint64_t count_partition_rows(struct system_rows *rows, const struct cat_object *table)
{
    const struct cat_object *partition;
    uint64_t total = 0;
    for (uint64_t at = 0; (partition = partition_next(rows->view, table, &at));) {
        uint64_t n = 0, bytes;
        if (is_partitioned(partition))
            n = count_partition_rows(rows, partition);
        else
            rows->source->size(rows->source->ctx, partition->relation->schema, &n, &bytes);
        total += n;
    }
    return total;
}

void system_rows_add_size(struct system_rows *rows, const struct kv_schema *schema,
                          uint64_t pages_min, double rows_if_empty)
{
    uint64_t n = 0, bytes = 0;
    if (schema && rows->source && rows->source->size &&
        (system_row_wants(rows, "relpages") || system_row_wants(rows, "reltuples")))
        rows->source->size(rows->source->ctx, schema, &n, &bytes);
    system_row_int(rows, "relpages",
                   (int64_t)(bytes ? (bytes + PAGE_BYTES - 1) / PAGE_BYTES : pages_min));
    system_row_float(rows, "reltuples", n ? (double)n : rows_if_empty);
}

void system_rows_add_relation_size(struct system_rows *rows, const struct cat_object *obj,
                                   char kind)
{
    const struct cat_relation *r = obj->relation;
    bool is_unknown =
        (kind == RELKIND_TABLE || kind == RELKIND_MATVIEW || kind == RELKIND_FOREIGN) &&
        !r->statistics;
    system_rows_add_size(rows, r->schema, 0, is_unknown ? -1 : 0);
    if (kind == RELKIND_PARTITIONED && rows->source && rows->source->size &&
        system_row_wants(rows, "reltuples"))
        system_row_float(rows, "reltuples", (double)count_partition_rows(rows, obj));
    if (r->is_foreign && r->statistics)
        system_row_float(rows, "reltuples", (double)r->statistics->rows);
    double tuples = declared_size_get(obj, "reltuples"), pages = declared_size_get(obj, "relpages");
    if (tuples >= 0)
        system_row_float(rows, "reltuples", tuples);
    if (pages >= 0)
        system_row_int(rows, "relpages", (int64_t)pages);
}
