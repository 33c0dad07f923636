/* backup_sources.c: finds the tables and the drops in the row versions of the catalog. */
#include "server/backup/backup_sources.h"

#include <assert.h>

#include "base/encoding/backup_wire.h"
#include "base/runtime/task.h"
#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/cluster_setting.h"
#include "server/backup/backup_view.h"
#include "storage/kv_history.h"
#include "storage/kv_schema.h"

enum { KEY_BYTES = 32, TICK_TABLE = 20 };

/* One version of a table's definition. */
struct definition {
    struct cat_object *table;
    hlc_time end_ts; /* When the next version replaced it, or 0. */
    uint8_t drop;    /* The enum backup_drop of that change, or 0 if it discarded nothing. */
};

struct reading {
    struct backup_sources *sources;
    /* `key`, `ts` and `object` describe the previous version. The newest is read first. */
    struct buf key;
    hlc_time ts;
    struct cat_object *object;
    struct buf definitions; /* An array of struct definition. */
    struct intmap names;    /* The latest names of databases and schemas, also of dropped ones. */
};

void backup_sources_init(struct backup_sources *sources)
{
    *sources = (struct backup_sources){0};
    arena_init(&sources->arena, NULL);
    intmap_init(&sources->tables);
}

void backup_sources_done(struct backup_sources *sources)
{
    arena_done(&sources->arena);
    intmap_done(&sources->tables);
    buf_done(&sources->drops);
}

static const struct kv_schema *schema_of(const struct cat_object *obj)
{
    return obj && obj->relation ? obj->relation->schema : NULL;
}

static uint8_t classify_change(const struct kv_schema *old, const struct kv_schema *new)
{
    assert(old);
    if (!new || new->id != old->id)
        return new ? BACKUP_DROP_ROWS : BACKUP_DROP_TABLE;
    for (uint32_t i = 0; i < old->n_columns; i++)
        if (kv_schema_column(new, old->columns[i].id) < 0)
            return BACKUP_DROP_COLUMN;
    return 0;
}

static void take_role(struct backup_sources *s, const struct cat_object *cluster)
{
    struct cluster_role role;
    cluster_role_of(cluster, &role);
    s->role = role.kind;
    s->generation = role.generation;
    s->is_final = role.kind == CLUSTER_DEMOTED && role.final_ts;
}

static int take_version(struct task *task, struct reading *r, const struct history_version *v,
                        struct err *err)
{
    struct cat_object *obj = NULL;
    bool is_newest = key_compare(v->key, v->key_len, r->key.data, r->key.len) != 0;
    if (v->kind == HISTORY_PUT && backup_view_decode(task, v, &obj, err))
        return err->code;
    if (obj && (obj->class_oid == CLASS_NAMESPACE || obj->class_oid == CLASS_DATABASE) &&
        !intmap_get(&r->names, obj->oid))
        intmap_put(&r->names, obj->oid, arena_strdup(&r->sources->arena, obj->name));
    if (obj && is_newest && obj->oid == OID_CLUSTER)
        take_role(r->sources, obj);
    if (schema_of(obj)) {
        struct definition d = {.table = cat_object_ref(obj), .end_ts = is_newest ? 0 : r->ts};
        d.drop = is_newest ? 0 : classify_change(schema_of(obj), schema_of(r->object));
        buf_put(&r->definitions, &d, sizeof d);
    }
    cat_object_unref(r->object);
    r->object = obj;
    r->ts = v->ts;
    buf_reset(&r->key);
    buf_put(&r->key, v->key, v->key_len);
    return 0;
}

static const char *name_of(const struct reading *r, uint32_t oid)
{
    const char *name = intmap_get(&r->names, oid);
    return name ? name : "";
}

static void add_columns(struct kv_schema *to, const struct kv_schema *from, struct arena *arena)
{
    struct kv_column *columns =
        arena_array(arena, struct kv_column, (size_t)to->n_columns + from->n_columns);
    to->columns = memcpy(columns, to->columns, to->n_columns * sizeof *columns);
    for (uint32_t i = 0; i < from->n_columns; i++)
        if (kv_schema_column(to, from->columns[i].id) < 0)
            columns[to->n_columns++] = (struct kv_column){.id = from->columns[i].id};
}

static void add_definition(struct reading *r, const struct definition *d, bool includes_dropped)
{
    struct backup_sources *s = r->sources;
    const struct kv_schema *schema = d->table->relation->schema;
    const char *schema_name = name_of(r, d->table->namespace_oid);
    if (temp_is_schema_name(schema_name) || (d->end_ts && !d->drop))
        return;
    const char *name = arena_printf(&s->arena, "%s.%s.%s", name_of(r, d->table->db_oid),
                                    schema_name, d->table->name);
    if (d->drop && !includes_dropped) {
        s->from = d->end_ts > s->from ? d->end_ts : s->from;
        return;
    }
    if (d->drop) {
        buf_put_le64(&s->drops, d->end_ts);
        buf_put_u8(&s->drops, d->drop);
        buf_put_sized(&s->drops, name, strlen(name));
    }
    struct backup_source *source = intmap_get(&s->tables, schema->id);
    if (source) {
        add_columns(source->schema, schema, &s->arena);
        return;
    }
    source = arena_new(&s->arena, struct backup_source);
    *source = (struct backup_source){kv_schema_copy(schema, &s->arena), name};
    intmap_put(&s->tables, schema->id, source);
}

static void add_indexes(struct reading *r, const struct cat_object *table)
{
    struct backup_sources *s = r->sources;
    const char *schema_name = name_of(r, table->namespace_oid);
    for (uint32_t i = 0; !temp_is_schema_name(schema_name) && i < table->relation->n_indexes; i++) {
        const struct cat_index *x = &table->relation->indexes[i];
        if (!x->schema || intmap_get(&s->tables, x->schema->id))
            continue;
        struct backup_source *source = arena_new(&s->arena, struct backup_source);
        source->schema = kv_schema_copy(x->schema, &s->arena);
        source->name =
            arena_printf(&s->arena, "%s.%s.%s", name_of(r, table->db_oid), schema_name, x->name);
        intmap_put(&s->tables, x->schema->id, source);
        s->index_count++;
    }
}

int backup_sources_read(struct task *task, struct backup_sources *sources,
                        const struct backup_sources_request *request, struct err *err)
{
    const struct kv_schema *schema = catalog_storage_schema(CATALOG_OBJECT);
    struct reading r = {.sources = sources};
    struct buf page = {0};
    uint8_t flags = 0;
    int rc = 0;
    backup_sources_done(sources);
    backup_sources_init(sources);
    take_role(sources, NULL);
    intmap_init(&r.names);
    buf_reserve(&r.key, KEY_BYTES);
    while (!rc && !(flags & HISTORY_LAST)) {
        struct history_range range = {0, request->floor, request->ts, r.ts, r.key.data, r.key.len};
        struct history_version v;
        rc = kv_history_read_without(task, request->txn, request->unavailable, schema, 0, &range,
                                     &page, err);
        struct buf_reader in = buf_reader_of(page.data, page.len);
        flags |= buf_take_u8(&in);
        while (!rc && history_take(&in, &v))
            rc = take_version(task, &r, &v, err);
        if (!rc && in.bad)
            rc = err_set(err, ERR_DATA_CORRUPTED, "the history of the catalog is malformed");
    }
    sources->from = flags & HISTORY_COLLECTED ? request->ts : request->floor;
    const struct definition *all = (const struct definition *)r.definitions.data;
    for (size_t i = 0; i < r.definitions.len / sizeof *all; i++, task_tick(task, TICK_TABLE)) {
        add_definition(&r, &all[i], request->includes_dropped);
        if (request->includes_indexes && !all[i].end_ts)
            add_indexes(&r, all[i].table);
        cat_object_unref(all[i].table);
    }
    cat_object_unref(r.object);
    intmap_done(&r.names);
    buf_done(&r.definitions);
    buf_done(&r.key);
    buf_done(&page);
    return rc;
}
