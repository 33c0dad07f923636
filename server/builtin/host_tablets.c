/* host_tablets.c: changes the tablet of a key until the directory shows the requested layout. */
#include "server/builtin/host_tablets.h"

#include <assert.h>

#include "executor/key_put.h"
#include "planner/catalog/physical.h"
#include "server/session/session_role.h"
#include "storage/kv_cluster_version.h"
#include "storage/kv_range.h"
#include "storage/kv_reshard.h"
#include "storage/kv_temp.h"
#include "storage/tablet/store_regions.h"
#include "types/type/array.h"

enum { TRIES_MAX = 40, PAUSE_NS = 50000000, KEY_BYTES_MAX = 1000 };

struct request {
    struct kv *kv;
    enum host_func func;
    const char *name;
    const struct cat_relation *table;
    const struct cat_index *index; /* It is NULL for the table's own key. */
    const struct kv_schema *schema;
    struct buf key;
    uint32_t target;
    bool has_changed;
};

static int find_relation(const struct host_answer *a, struct request *r, struct err *err)
{
    uint32_t position;
    const struct cat_object *indexed = catalog_view_index_by_oid(a->view, arg_oid(a, 0), &position);
    const struct cat_object *table =
        indexed ? indexed : catalog_view_object(a->view, arg_oid(a, 0));
    if (!table || !table->relation)
        return err_set(err, ERR_UNDEFINED_TABLE, "relation with OID %u does not exist",
                       arg_oid(a, 0));

    r->table = table->relation;
    if (indexed && !r->table->indexes[position].primary)
        r->index = &r->table->indexes[position];
    r->name = r->index ? r->index->name : table->name;
    r->schema = r->index ? r->index->schema : r->table->schema;
    if (r->table->system || !r->schema || kv_is_temp(r->schema->id) ||
        r->schema->groups[0] < KV_GROUP_FIRST)
        return err_set(err, ERR_WRONG_OBJECT_TYPE, "\"%s\" is not a permanent user table or index",
                       r->name);
    if (catalog_find(a->view->catalog, table->oid) != table)
        return err_set(
            err, ERR_OBJECT_IN_USE,
            "cannot change the tablets of \"%s\" in a transaction that has created or altered it",
            r->name);
    return 0;
}

static int encode_key(const struct host_answer *a, struct request *r, struct err *err)
{
    struct phys_part *parts = NULL;
    bool is_ordered = !r->index || r->index->form == INDEX_ORDERED;
    uint32_t part_count = is_ordered ? phys_key(r->table, r->index, a->arena, &parts) : 0;
    struct array texts;
    if (bug_if(!array_open(&a->args[1].u.bytes, &texts), err))
        return err->code;

    struct datum text;
    for (uint32_t i = 0; array_next(&texts, &text); i++) {
        if (i == part_count || parts[i].attnum == CATALOG_ROWID)
            return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                           "too many values for the key of \"%s\"", r->name);
        struct datum value = text;
        if (!text.null && type_in(&a->host->host.env, parts[i].type, parts[i].typmod,
                                  (const char *)view_data(&text.u.bytes), text.u.bytes.len,
                                  a->arena, &value, err))
            return err->code;
        uint32_t size_bytes;
        if (key_put(&r->key, phys_describe_part(a->view, &parts[i], a->arena, &size_bytes), &value,
                    err))
            return err->code;
    }

    if (r->key.len > KEY_BYTES_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                       "the bound of a tablet cannot exceed %d bytes", KEY_BYTES_MAX);
    return 0;
}

static int find_target(const struct host_answer *a, struct request *r, struct err *err)
{
    assert(r->schema);
    struct store *store = a->host->session->node->store;
    r->target = (uint32_t)a->args[2].u.i32;
    bool is_data_group =
        r->target >= KV_GROUP_FIRST && r->target < KV_GROUP_FIRST + kv_data_group_count(r->kv);
    if (is_data_group && store_group_tablespace(store, r->target) ==
                             store_group_tablespace(store, r->schema->groups[0]))
        return 0;
    return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                   "group %d is not a data group in the tablespace of \"%s\"", a->args[2].u.i32,
                   r->name);
}

/* Finds the range that must next become a tablet of the group *target. Returns false if the layout
 * is as requested. */
static bool plan_step(const struct request *r, struct kv_ranges tablets, struct kv_range *range,
                      uint32_t *target)
{
    const struct kv_range *tablet = tablets.items;
    while (tablet->span.end &&
           key_compare(tablet->span.end, tablet->span.end_len, r->key.data, r->key.len) <= 0)
        tablet++;
    bool is_bound =
        !key_compare(tablet->span.start, tablet->span.start_len, r->key.data, r->key.len);
    *range = *tablet;

    if (r->func == HOST_TABLET_MOVE) {
        *target = r->target;
        return tablet->group != r->target;
    }
    if (r->func == HOST_TABLET_SPLIT) {
        *target = tablet->group;
        range->span.start = r->key.data;
        range->span.start_len = (uint32_t)r->key.len;
        return !is_bound;
    }
    if (!is_bound || tablet == tablets.items)
        return false;

    /* Tablets merge only within a group, so the later one moves first. */
    const struct kv_range *previous = tablet - 1;
    *target = previous->group;
    if (previous->group == tablet->group) {
        range->span.start = previous->span.start;
        range->span.start_len = previous->span.start_len;
    }
    return true;
}

static int change_shard(struct task *task, struct request *r, uint16_t shard, struct arena *arena,
                        struct err *err)
{
    for (int i = 0; i < TRIES_MAX; i++) {
        struct kv_range range;
        uint32_t target;
        if (kv_range_refresh(task, r->kv, r->schema, err))
            return err->code;
        if (!plan_step(r, kv_range_list(r->kv, r->schema, shard, arena), &range, &target))
            return 0;

        struct kv_ranges ranges = {&range, 1};
        uint32_t count = 0;
        int rc = target == range.group ? kv_range_define(task, r->kv, ranges, &count, err)
                                       : kv_range_move(task, r->kv, ranges, target, &count, err);
        if (rc || (!count && task_sleep(task, PAUSE_NS, err)))
            return err->code;
        r->has_changed = true;
    }

    err_set(err, ERR_OBJECT_IN_USE, "a tablet of \"%s\" is in use", r->name);
    return err_hint(err, "Try again when the transactions that hold locks on it have ended.");
}

int host_tablets_call(struct task *task, struct host_answer *a, enum host_func func,
                      struct err *err)
{
    struct session *s = a->host->session;
    struct request r = {.kv = s->node->kv, .func = func};
    if (!role_is_superuser(a->view, s->role_oid))
        return err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "must be superuser to change tablets");
    if (find_relation(a, &r, err) || (func == HOST_TABLET_MOVE && find_target(a, &r, err)))
        return err->code;

    int rc = encode_key(a, &r, err);
    for (uint16_t shard = 0; !rc && shard < r.schema->n_shards; shard++)
        rc = change_shard(task, &r, shard, a->arena, err);
    buf_done(&r.key);
    if (!rc)
        answer_bool(a, r.has_changed);
    return rc;
}
