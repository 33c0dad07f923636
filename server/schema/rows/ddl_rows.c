/* ddl_rows.c: storages of tables and indexes, and reading the rows they have. */
#include <stdlib.h>
#include <string.h>

#include "planner/catalog/physical.h"
#include "server/schema/common/ddl_collation_use.h"
#include "server/schema/common/ddl_deferral.h"
#include "server/schema/common/ddl_int.h"
#include "server/schema/common/ddl_virtual.h"
#include "server/schema/rows/ddl_reshard.h"
#include "server/session/load_spread.h"
#include "server/session/session_role.h"
#include "storage/kv_bulk.h"
#include "storage/kv_cluster_version.h"
#include "storage/kv_key_lock.h"
#include "storage/kv_reshard.h"
#include "storage/kv_temp.h"
#include "types/stored/stored_name.h"

uint16_t ddl_shards(const struct cat_relation *r)
{
    return r->schema && r->schema->n_shards ? r->schema->n_shards : 1;
}

static int create_temp_storage(struct ddl *d, struct cat_object *table,
                               const struct cat_index *index, storage_id home, storage_id *id,
                               struct kv_schema **schema, struct err *err)
{
    struct session *s = d->s;
    if (!s->temp.storages)
        s->temp.storages = kv_temps_create(s->node->kv, &s->account);
    *id = kv_temp_id_next(s->temp.storages);
    *schema = phys_schema(table->relation, index, *id, home ? home : *id, 1, 1, table->arena);
    /* it is not asked */
    kv_assign_shard_groups(s->node->kv, *schema,
                           (struct kv_group_list){&(uint32_t){KV_GROUP_FIRST}, 1}, 0, table->arena);
    return kv_temp_create(d->txn, s->temp.storages, *schema, err);
}

/* How a new physical table gets its first rows. */
enum filling { FILLED_ANEW, FILLED_BY_REWRITE, FILLED_BY_JOB };

static int create_storage(struct ddl *d, struct cat_object *table, const struct cat_index *index,
                          storage_id home, uint16_t n_shards, enum filling how, storage_id *id,
                          struct kv_schema **schema, struct err *err)
{
    if (index && ddl_lock_index_routines(d, table, index, err))
        return err->code;
    ddl_stamp_keys(d, table, index ? index : phys_primary(table->relation));
    if (table->namespace_oid == d->s->temp.oid)
        return create_temp_storage(d, table, index, home, id, schema, err);
    int rc = kv_storage_id_next(d->task, d->s->node->kv, id, err);
    if (rc)
        return rc;
    const struct kv_schema *placed = table->relation->schema;
    *schema =
        phys_schema(table->relation, index, *id, home ? home : *id, 1, n_shards, table->arena);
    if (ddl_assign_groups(d, table, placed, *schema, err))
        return err->code;
    if (how == FILLED_BY_JOB)
        return 0;
    if (kv_storage_create(d->task, d->txn, *schema, how == FILLED_BY_REWRITE, table->arena, err))
        return err->code;
    kv_load_spread_new(d->txn, *id, load_spread_tablet_bytes(d->s->node, table->relation));
    return 0;
}

static int create_index_storage(struct ddl *d, struct cat_object *table, struct cat_index *index,
                                enum filling how, struct err *err)
{
    struct cat_relation *r = table->relation;
    return create_storage(d, table, index, r->storage, ddl_shards(r),
                          how == FILLED_BY_REWRITE ? FILLED_ANEW : how, &index->storage,
                          &index->schema, err);
}

int ddl_create_index_storage(struct ddl *d, struct cat_object *table, struct cat_index *index,
                             struct err *err)
{
    index->retired = false;
    return create_index_storage(d, table, index, FILLED_ANEW, err);
}

static int create_table_storage(struct ddl *d, struct cat_object *table, uint16_t n_shards,
                                enum filling how, struct err *err)
{
    struct cat_relation *r = table->relation;
    int rc =
        create_storage(d, table, phys_primary(r), 0, n_shards, how, &r->storage, &r->schema, err);
    if (rc)
        return rc;
    if (phys_primary(r)) {
        r->indexes[0].storage = r->storage;
        r->indexes[0].schema = r->schema;
    }
    return 0;
}

static int64_t option_number(const struct cat_relation *r, const char *name)
{
    const char *value = cat_option_value(r->options, r->n_options, name);
    return value ? strtoll(value, NULL, 10) : 0;
}

static int create_storages(struct ddl *d, struct cat_object *table, enum filling how,
                           struct err *err)
{
    struct cat_relation *r = table->relation;
    int64_t tablets = r->schema ? r->schema->n_shards : option_number(r, "tablets");
    int rc = create_table_storage(d, table, (uint16_t)(tablets > 0 ? tablets : 1), how, err);
    for (uint32_t i = phys_primary(r) ? 1 : 0; i < r->n_indexes && !rc; i++)
        rc = create_index_storage(d, table, &r->indexes[i], how, err);
    return rc;
}

int ddl_create_storages(struct ddl *d, struct cat_object *table, bool rewritten, struct err *err)
{
    return create_storages(d, table, rewritten ? FILLED_BY_REWRITE : FILLED_ANEW, err);
}

int ddl_plan_storages(struct ddl *d, struct cat_object *table, struct err *err)
{
    return create_storages(d, table, FILLED_BY_JOB, err);
}

int ddl_freeze_table(struct task *task, struct session *s, const struct cat_object *table,
                     struct err *err)
{
    const struct cat_relation *r = table->relation;
    struct kv_txn *txn = session_kv(s);
    if (!r->schema || kv_may_have_other_writers(txn, r->schema))
        return 0;

    /* The cached directory of a vector index is valid only from the index's creation on. */
    int rc = kv_bulk_freeze(task, txn, r->schema, err);
    for (uint32_t i = phys_primary(r) ? 1 : 0; i < r->n_indexes && !rc; i++)
        if (r->indexes[i].schema && r->indexes[i].form != INDEX_VECTOR)
            rc = kv_bulk_freeze(task, txn, r->indexes[i].schema, err);
    return rc;
}

int ddl_drop_storages(struct ddl *d, const struct cat_object *table, struct err *err)
{
    if (ddl_defers_storage(d, table))
        return 0;
    const struct cat_relation *r = table->relation;
    int rc = 0;
    for (uint32_t i = phys_primary(r) ? 1 : 0; i < r->n_indexes && !rc; i++)
        if (r->indexes[i].schema)
            rc = kv_storage_drop(d->task, d->txn, r->indexes[i].schema, err);
    if (!rc && r->schema)
        rc = kv_storage_drop(d->task, d->txn, r->schema, err);
    return rc;
}

static int raise_version(struct ddl *d, const struct cat_object *old, struct cat_object *new,
                         uint32_t version, struct err *err)
{
    struct cat_relation *r = new->relation;
    const struct kv_schema *was = old->relation->schema;
    struct kv_schema *schema =
        phys_schema(r, phys_primary(r), was->id, was->home, version, was->n_shards, new->arena);
    schema->groups = arena_memdup(new->arena, was->groups, was->n_shards * sizeof *was->groups);
    schema->n_hash_parts = was->n_hash_parts;
    schema->hash_method = was->hash_method;
    r->schema = schema;
    if (phys_primary(r))
        r->indexes[0].schema = schema;
    return ddl_defers_storage(d, old) ? 0 : kv_storage_alter(d->task, d->txn, schema, err);
}

int ddl_raise_form(struct ddl *d, const struct cat_object *old, struct cat_object *new,
                   uint32_t version, struct err *err)
{
    return raise_version(d, old, new, (kv_version_form(version) + 1) * KV_FORM_VERSIONS, err);
}

int ddl_oblige_writers(struct ddl *d, const struct cat_object *old, struct cat_object *new,
                       struct err *err)
{
    return raise_version(d, old, new, old->relation->schema->version + 1, err);
}

int ddl_alter_storage(struct ddl *d, const struct cat_object *old, struct cat_object *new,
                      struct err *err)
{
    return ddl_raise_form(d, old, new, old->relation->schema->version, err);
}

int ddl_build_index(struct ddl *d, const struct cat_object *old, struct cat_object *new,
                    struct cat_index *index, struct err *err)
{
    if (ddl_virtual_check(d, new, err))
        return err->code;
    if (ddl_defer_scan(d, old))
        return 0;
    int rc = ddl_oblige_writers(d, old, new, err);
    if (!rc)
        rc = ddl_create_index_storage(d, new, index, err);
    return rc || !index->valid ? rc : ddl_fill_index(d, new, index, err);
}

/* ---- reading the rows ---- */

/* Column ids of everything in a table's storage that a value can be read of. */
uint32_t ddl_column_ids(struct ddl *d, const struct cat_relation *r, const uint32_t **out)
{
    uint32_t *ids = arena_array(d->arena, uint32_t, r->n_columns + 3), n = 0;
    for (uint32_t i = 0; i < r->n_columns; i++)
        if (!r->columns[i].dropped)
            ids[n++] = (uint32_t)r->columns[i].attnum;
    if (r->has_stamps) {
        ids[n++] = CATALOG_BIRTH;
        ids[n++] = CATALOG_WRITER;
    }
    if (r->hidden_rowid)
        ids[n++] = CATALOG_ROWID;
    *out = ids;
    return n;
}

const char *ddl_bound_name(struct ddl *d, const struct cat_object *table)
{
    return stored_name_of_object(d->arena, table->oid);
}

int ddl_run_latest(struct ddl *d, const char *sql,
                   int (*each)(void *ctx, struct batch *batch, struct err *err), void *ctx,
                   struct err *err)
{
    struct parse_result parsed;
    uint64_t affected;
    int rc = parse_sql(sql, strlen(sql), d->arena, NULL, &parsed, err);
    if (rc)
        return rc;
    d->s->txn.reads_latest = true;
    rc = (d->reads_as_user ? session_run_nested : session_run_trusted)(
        d->task, d->s, parsed.statements[0].node, sql, each, ctx, &affected, err);
    d->s->txn.reads_latest = false;
    return rc;
}

static int note_row(void *is_found, struct batch *batch, struct err *err)
{
    *(bool *)is_found |= batch_count(batch) > 0;
    return 0;
}

int ddl_find_any_row(struct ddl *d, const char *sql, bool *is_found, struct err *err)
{
    return ddl_run_latest(d, sql, note_row, is_found, err);
}

int ddl_read_latest(struct ddl *d, const struct kv_schema *schema, struct kv_read *read,
                    struct err *err)
{
    int rc = kv_stmt_begin(d->task, d->txn, &schema, 1, NULL, read, err);
    if (!rc && d->s->txn.isolation != KV_READ_COMMITTED)
        rc = kv_read_latest(d->task, d->txn, &schema, 1, read, err);
    return rc;
}
