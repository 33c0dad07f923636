/* group_tables.c: lists the tables of a Raft group, and re-creates their missing tablets. */
#include "server/status/group_tables.h"

#include "base/json_writer.h"
#include "server/catalog/node_catalog.h"
#include "server/status/status.h"
#include "storage/kv_range.h"
#include "storage/kv_recovery.h"

/* Appends a pointer to each of the object's physical tables that passes the test. */
static void list_schemas(struct kv *kv, const struct cat_object *obj, uint32_t group,
                         bool (*test)(struct kv *kv, const struct kv_schema *schema,
                                      uint32_t group),
                         struct buf *out)
{
    const struct cat_relation *table = obj->relation;
    if (!table || table->system || !table->schema)
        return;
    for (uint32_t i = 0; i <= table->n_indexes; i++) {
        const struct kv_schema *schema = i ? table->indexes[i - 1].schema : table->schema;
        bool is_primary_key = i && schema && schema->id == table->schema->id;
        if (schema && !is_primary_key && test(kv, schema, group))
            buf_put(out, (const void *)&schema, sizeof(const struct kv_schema *));
    }
}

static const char *name_of(const struct catalog *catalog, uint32_t oid)
{
    const struct cat_object *obj = catalog_find(catalog, oid);
    return obj ? obj->name : "";
}

void group_tables_put(struct task *task, struct sql_node *node, uint32_t group, struct buf *out)
{
    struct catalog *catalog = node_catalog_get(node->catalog, NULL);
    const struct cat_object *obj;
    struct buf schemas = {0};
    struct buf name = {0};
    const char *separator = "";
    buf_put_u8(out, '[');
    for (uint64_t at = 0; catalog && (obj = catalog_next(catalog, &at)); task_tick(task, 1)) {
        buf_reset(&schemas);
        list_schemas(node->kv, obj, group, kv_schema_uses_group, &schemas);
        if (!schemas.len)
            continue;
        buf_reset(&name);
        buf_printf(&name, "%s.%s.%s", name_of(catalog, obj->db_oid),
                   name_of(catalog, obj->namespace_oid), obj->name);
        json_printf(out, "%s{\"name\":\"%s\"}", separator, buf_text(&name));
        separator = ",";
    }
    buf_put_u8(out, ']');
    buf_done(&schemas);
    buf_done(&name);
    catalog_unref(catalog);
}

struct tablet_listing {
    struct kv *kv;
    const struct catalog *catalog;
    uint32_t group, count;
    struct buf *out;
};

/* `index` is NULL for the table's own rows. */
static void put_tablets(struct tablet_listing *l, const struct cat_object *table,
                        const struct cat_index *index)
{
    const struct kv_schema *schema = index ? index->schema : table->relation->schema;
    if (!schema || !kv_schema_uses_group(l->kv, schema, l->group))
        return;

    struct arena arena;
    arena_init(&arena, NULL);
    for (uint16_t shard = 0; shard < schema->n_shards; shard++) {
        struct kv_ranges ranges = kv_range_list(l->kv, schema, shard, &arena);
        for (uint32_t i = 0; i < ranges.count; i++) {
            if (ranges.items[i].group != l->group)
                continue;
            json_printf(l->out, "%s{\"storage\":%llu,\"shard\":%u,\"range\":%u",
                        l->count++ ? "," : "", (unsigned long long)schema->id, shard, i);
            json_put_member(l->out, "database", name_of(l->catalog, table->db_oid));
            json_put_member(l->out, "schema", name_of(l->catalog, table->namespace_oid));
            json_put_member(l->out, "table", table->name);
            if (index)
                json_put_member(l->out, "index", index->name);
            buf_put_u8(l->out, '}');
        }
    }
    arena_done(&arena);
}

void group_tables_put_tablets(struct task *task, struct sql_node *node, uint32_t group,
                              struct buf *out)
{
    struct catalog *catalog = node_catalog_get(node->catalog, NULL);
    struct tablet_listing listing = {node->kv, catalog, group, .out = out};
    const struct cat_object *obj;
    buf_put_u8(out, '[');
    for (uint64_t at = 0; catalog && (obj = catalog_next(catalog, &at)); task_tick(task, 10)) {
        const struct cat_relation *table = obj->relation;
        if (!table || table->system)
            continue;
        put_tablets(&listing, obj, NULL);
        for (uint32_t i = 0; i < table->n_indexes; i++)
            if (table->indexes[i].storage != table->storage)
                put_tablets(&listing, obj, &table->indexes[i]);
    }
    buf_put_u8(out, ']');
    catalog_unref(catalog);
}

int group_tables_repair(struct task *task, void *node, uint32_t group, struct err *err)
{
    struct sql_node *sql = node;
    if (!atomic_load(&sql->accepting))
        return err_set(err, ERR_CANNOT_CONNECT_NOW, "the node is starting");
    /* Wait for the group first, so that the catalog is as recent as possible when it is used. */
    if (kv_ensure_tablets(task, sql->kv, group, NULL, 0, err) ||
        kv_learn_moves(task, sql->kv, err) || node_catalog_load(task, sql, err))
        return err->code;
    struct catalog *catalog = node_catalog_get(sql->catalog, NULL);
    const struct cat_object *obj;
    struct buf schemas = {0};
    for (uint64_t at = 0; (obj = catalog_next(catalog, &at)); task_tick(task, 1))
        list_schemas(sql->kv, obj, group, kv_schema_needs_group, &schemas);
    int rc = kv_ensure_tablets(task, sql->kv, group, (const struct kv_schema **)schemas.data,
                               schemas.len / sizeof(const struct kv_schema *), err);
    buf_done(&schemas);
    catalog_unref(catalog);
    return rc;
}
