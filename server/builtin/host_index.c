/* host_index.c: answers questions about the properties of indexes. */
#include "server/builtin/host_index.h"

#include <strings.h>

#include "planner/catalog/index_kind.h"
#include "planner/catalog/publication/publication.h"

struct property {
    const char *name;
    uint32_t methods[7]; /* The methods that have the property, followed by 0. */
};

static const struct property method_properties[] = {
    {"can_order", {INDEX_BTREE}},
    {"can_unique", {INDEX_BTREE}},
    {"can_multi_col", {INDEX_BTREE, INDEX_GIST, INDEX_GIN, INDEX_BRIN, INDEX_BLOOM}},
    {"can_exclude", {INDEX_HNSW, INDEX_IVFFLAT, INDEX_BTREE, INDEX_HASH, INDEX_GIST, INDEX_SPGIST}},
    {"can_include", {INDEX_BTREE, INDEX_GIST, INDEX_SPGIST}},
    {NULL}};

static const struct property index_properties[] = {
    {"clusterable", {INDEX_BTREE, INDEX_GIST}},
    {"index_scan", {INDEX_HNSW, INDEX_IVFFLAT, INDEX_BTREE, INDEX_HASH, INDEX_GIST, INDEX_SPGIST}},
    {"backward_scan", {INDEX_BTREE, INDEX_HASH}},
    {NULL}};

static const struct property key_properties[] = {
    {"orderable", {INDEX_BTREE}},
    {"distance_orderable", {0}},
    {"returnable", {INDEX_BTREE}},
    {"search_array", {INDEX_BTREE}},
    {"search_nulls", {INDEX_BTREE, INDEX_GIST, INDEX_SPGIST, INDEX_BRIN}},
    {NULL}};

static const struct property included_properties[] = {
    {"orderable", {0}},
    {"distance_orderable", {0}},
    {"returnable", {INDEX_BTREE, INDEX_GIST, INDEX_SPGIST}},
    {NULL}};

static void answer_property(struct host_answer *a, const struct property *property, uint32_t method)
{
    const char *name = arg_text(a, a->n_args - 1);
    while (property->name && strcasecmp(property->name, name) != 0)
        property++;
    const uint32_t *found = property->methods;
    while (*found && *found != method)
        found++;
    if (property->name)
        answer_bool(a, *found != 0);
}

static void answer_column(struct host_answer *a, const struct cat_index *index)
{
    uint32_t at = (uint32_t)a->args[1].u.i32 - 1, method = index_method(index);
    const char *name = arg_text(a, 2);
    bool is_ordered = method == INDEX_BTREE;
    if (at >= index->n_keys + index->n_include)
        return;
    if (at >= index->n_keys)
        answer_property(a, included_properties, method);
    else if (strcasecmp(name, "asc") == 0)
        answer_bool(a, is_ordered && !index->keys[at].desc);
    else if (strcasecmp(name, "desc") == 0)
        answer_bool(a, is_ordered && index->keys[at].desc);
    else if (strcasecmp(name, "nulls_first") == 0)
        answer_bool(a, is_ordered && index->keys[at].nulls_first);
    else if (strcasecmp(name, "nulls_last") == 0)
        answer_bool(a, is_ordered && !index->keys[at].nulls_first);
    else
        answer_property(a, key_properties, method);
}

static void answer_replica_identity(struct host_answer *a)
{
    const struct cat_object *table = catalog_view_object(a->view, arg_oid(a, 0));
    const struct cat_relation *r = table ? table->relation : NULL;
    const struct cat_index *index = r ? publication_identity_index(r) : NULL;
    if (index)
        answer_int(a, index->oid);
}

void host_index_call(struct host_answer *a, enum host_func func)
{
    uint32_t oid = arg_oid(a, 0), at;
    const struct cat_object *table = catalog_view_index_by_oid(a->view, oid, &at);
    answer_null(a);
    if (func == HOST_PG_GET_REPLICA_IDENTITY_INDEX) {
        answer_replica_identity(a);
    } else if (func == HOST_PG_INDEXAM_HAS_PROPERTY) {
        if (index_method_info(oid))
            answer_property(a, method_properties, oid);
    } else if (table && func == HOST_PG_INDEX_COLUMN_HAS_PROPERTY) {
        answer_column(a, &table->relation->indexes[at]);
    } else if (table && strcasecmp(arg_text(a, 1), "bitmap_scan") == 0) {
        answer_bool(
            a, !index_method_info(index_method(&table->relation->indexes[at]))->orders_by_distance);
    } else if (table) {
        answer_property(a, index_properties, index_method(&table->relation->indexes[at]));
    }
}
