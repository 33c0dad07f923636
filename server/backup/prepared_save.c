/* prepared_save.c: builds and stores the image of a prepared transaction, and deletes it with the
 * transaction's outcome. */
#include "server/backup/prepared_save.h"

#include <stdlib.h>

#include "server/backup/backup.h"
#include "server/backup/prepared_recover.h"
#include "server/backup/restore/prepared_image.h"
#include "server/catalog/node_catalog.h"
#include "server/session/prepared_txn.h"
#include "server/session/session_standby.h"
#include "storage/kv_availability.h"
#include "storage/kv_fence.h"
#include "storage/tablet/store.h"

#define FINISHING_POLL_NS UINT64_C(10000000)

struct saving {
    struct task *task;
    struct sql_node *node;
    const struct kv_prepared_xact *xact;
    struct arena arena;
    struct intmap items; /* It maps the ID of a physical table to a struct buf of its items. */
    struct buf body, written_tables;
    enum kv_prepared_state state;
};

static bool has_images(const struct sql_node *node)
{
    return node->store && store_level(node->store) >= BACKUP_PREPARED_LEVEL;
}

static struct bytes_view view_of_name(const char *name)
{
    return view_of(name, (uint32_t)strlen(name));
}

/* ---- building an image ---- */

static void collect_item(void *saving, storage_id storage, const struct kv_prepared_item *item)
{
    struct saving *sv = saving;
    struct buf *items = intmap_get(&sv->items, storage);
    if (!items) {
        items = arena_new(&sv->arena, struct buf);
        intmap_put(&sv->items, storage, items);
    }
    prepared_item_put(items, item);
}

/* Moves the items of one physical table into the body, if it has any. */
static void put_part(struct saving *sv, storage_id storage, uint32_t table_oid, uint32_t index_oid)
{
    struct buf *items = intmap_remove(&sv->items, storage);
    if (!items)
        return;

    struct prepared_part part = {table_oid, index_oid, buf_reader_of(items->data, items->len)};
    prepared_part_put(&sv->body, &part);
    if (!index_oid && prepared_part_is_written(&part))
        buf_put_le32(&sv->written_tables, table_oid);
    buf_done(items);
}

static void put_parts(struct saving *sv)
{
    struct catalog *catalog = node_catalog_get(sv->node->catalog, NULL);
    const struct cat_object *obj;
    for (uint64_t at = 0; sv->items.count && (obj = catalog_next(catalog, &at));
         task_tick(sv->task, 1)) {
        const struct cat_relation *r = obj->relation;
        if (!r || !r->schema)
            continue;
        put_part(sv, r->storage, obj->oid, 0);
        for (uint32_t i = 0; i < r->n_indexes; i++)
            if (!r->indexes[i].primary)
                put_part(sv, r->indexes[i].storage, obj->oid, r->indexes[i].oid);
    }
    catalog_unref(catalog);
}

static int build_body(struct saving *sv, bool *is_whole, struct err *err)
{
    struct kv *kv = sv->node->kv;
    if (kv_prepared_read_items(sv->task, kv, sv->xact, collect_item, sv, is_whole, err))
        return err->code;
    if (!*is_whole)
        return 0;

    struct buf records = {0};
    uint32_t scope = 0;
    int rc = kv_prepared_read_changes(sv->task, kv, sv->xact, &scope, &records, err);
    prepared_body_begin(&sv->body, scope, buf_reader_of(records.data, records.len));
    buf_done(&records);
    if (rc)
        return rc;

    put_parts(sv);
    if (!sv->items.count)
        return 0;

    /* This node may not know a new table yet. What the latest catalog lacks has been dropped. */
    if (node_catalog_load(sv->task, sv->node, err))
        return err->code;
    put_parts(sv);
    return 0;
}

/* ---- storing it ---- */

/* A transaction that is still waiting once the header is locked can only end after this one, and
 * then finds the image (K8). The error rolls the deletion back, and store_image ignores it. */
static int write_image(struct job_txn *t, void *saving, struct err *err)
{
    struct saving *sv = saving;
    const struct kv_prepared_xact *xact = sv->xact;
    if (prepared_image_delete(t, xact->name, err) ||
        kv_prepared_read_state(t->task, t->node->kv, xact, &sv->state, err))
        return err->code;
    if (sv->state != KV_PREPARED_WAITING)
        return err_set(err, ERR_UNDEFINED_OBJECT, "the prepared transaction is ending");

    struct prepared_header header = {
        .name = xact->name,
        .note = xact->note,
        .written_tables = buf_reader_of(sv->written_tables.data, sv->written_tables.len)};
    return prepared_image_replace(t, &header, &sv->body, err);
}

static int store_image(struct saving *sv, struct err *err)
{
    for (;;) {
        sv->state = KV_PREPARED_WAITING;
        int rc = job_store_run(sv->task, sv->node, write_image, sv, err);
        if (sv->state == KV_PREPARED_WAITING)
            return rc;

        err_clear(err);
        if (sv->state == KV_PREPARED_ABSENT)
            return 0;
        /* The session that is finishing the transaction may fail. */
        if (task_sleep(sv->task, FINISHING_POLL_NS, err))
            return err->code;
    }
}

/* A transaction that lacks a part cannot commit any more, so it gets no image. */
static int save(struct task *task, struct sql_node *node, const struct kv_prepared_xact *xact,
                struct err *err)
{
    struct saving sv = {task, node, xact};
    arena_init(&sv.arena, NULL);
    intmap_init(&sv.items);

    bool is_whole = false;
    int rc = job_store_prepare(task, node, err);
    if (!rc)
        rc = build_body(&sv, &is_whole, err);
    if (!rc && is_whole)
        rc = store_image(&sv, err);

    for (size_t i = 0; i < sv.items.entry_count; i++)
        if (sv.items.entries[i].value)
            buf_done(sv.items.entries[i].value);
    intmap_done(&sv.items);
    buf_done(&sv.body);
    buf_done(&sv.written_tables);
    arena_done(&sv.arena);
    return rc;
}

static bool are_groups_available(struct task *task, struct kv *kv,
                                 const struct kv_prepared_xact *xact)
{
    for (uint32_t i = 0; i < xact->n_groups; i++)
        if (!kv_group_is_available(task, kv, xact->groups[i]))
            return false;
    return true;
}

static int compare_names(const void *a, const void *b)
{
    return view_compare(a, b);
}

/* Removes the transactions that have an image from `all`. One request finds them, because every
 * round of a continuous backup waits for this. */
static int keep_unsaved(struct task *task, struct sql_node *node, struct kv_prepared_xact *all,
                        uint32_t *count, struct err *err)
{
    struct buf headers = {0}, names = {0};
    int rc = prepared_image_read_list(task, node, &headers, err);
    struct buf_reader list = buf_reader_of(headers.data, headers.len);
    for (struct prepared_header header; !rc && prepared_header_take(&list, &header);)
        buf_put(&names, &header.name, sizeof header.name);

    size_t name_count = names.len / sizeof(struct bytes_view);
    if (name_count) {
        qsort(names.data, name_count, sizeof(struct bytes_view), compare_names);
        uint32_t kept = 0;
        for (uint32_t i = 0; i < *count; i++)
            if (!bsearch(&all[i].name, names.data, name_count, sizeof all->name, compare_names))
                all[kept++] = all[i];
        *count = kept;
    }
    buf_done(&names);
    buf_done(&headers);
    return rc;
}

int prepared_save_missing(struct task *task, struct sql_node *node, bool skips_unavailable,
                          struct err *err)
{
    if (!has_images(node))
        return 0;

    struct arena arena;
    struct kv_prepared_xact *all = NULL;
    uint32_t count = 0;
    arena_init(&arena, NULL);
    int rc = kv_prepared_xact_list(task, node->kv, catalog_storage_schema(CATALOG_NAME), &arena,
                                   &all, &count, err);
    if (!rc && count)
        rc = keep_unsaved(task, node, all, &count, err);

    for (uint32_t i = 0; !rc && i < count; i++)
        if (!skips_unavailable || are_groups_available(task, node->kv, &all[i]))
            rc = save(task, node, &all[i], err);
    arena_done(&arena);
    return rc;
}

/* ---- the statements ---- */

struct ending {
    struct sql_node *node;
    struct bytes_view name;
};

static int delete_image(struct task *task, struct kv_txn *txn, void *ending, struct err *err)
{
    const struct ending *e = ending;
    if (job_store_prepare(task, e->node, err))
        return err->code;
    return prepared_image_delete(&(struct job_txn){task, e->node, txn}, e->name, err);
}

/* Stores the image of the transaction `id`, or else tries to roll it back. */
static int save_or_undo(struct task *task, struct session *s, struct kv_txn_id id, bool *is_undone,
                        struct err *err)
{
    struct arena arena;
    struct kv_prepared_xact *all = NULL;
    uint32_t count = 0;
    arena_init(&arena, NULL);
    int rc = kv_prepared_xact_list(task, s->node->kv, catalog_storage_schema(CATALOG_NAME), &arena,
                                   &all, &count, err);

    /* If the list lacks it, another session has finished it already. */
    for (uint32_t i = 0; !rc && i < count; i++) {
        if (memcmp(&all[i].txn, &id, sizeof id) != 0 || !(rc = save(task, s->node, &all[i], err)))
            continue;

        struct err ignored;
        struct kv_txn_options options = session_kv_options(s);
        struct kv_finish how = {.write = delete_image,
                                .ctx = &(struct ending){s->node, all[i].name}};
        bool found = false;
        *is_undone =
            !kv_finish_prepared(task, s->node->kv, &options, &all[i], &how, &found, &ignored) &&
            found;
    }
    arena_done(&arena);
    return rc;
}

int prepared_save_prepare(struct task *task, struct session *s, const char *name, struct err *err)
{
    struct kv_txn_id id = kv_txn_id_of(session_kv(s));
    if (prepared_txn_prepare(task, s, name, err))
        return err->code;
    if (!has_images(s->node))
        return 0;

    /* A cancel must not turn a prepared transaction into one with an unknown outcome. */
    struct err cause;
    bool is_undone = false;
    task_mask(task);
    int rc = save_or_undo(task, s, id, &is_undone, &cause);
    task_unmask(task);
    if (!rc)
        return kv_fence_confirm(task, s->node->kv, err);

    if (is_undone && rc != ERR_STATEMENT_COMPLETION_UNKNOWN) {
        *err = cause;
        return rc;
    }
    err_set(err, ERR_STATEMENT_COMPLETION_UNKNOWN,
            "could not determine whether the transaction was prepared");
    return err_detail(err, "Its image for backups was not stored: %s.", cause.message);
}

int prepared_save_finish(struct task *task, struct session *s, const char *name, bool commits,
                         struct err *err)
{
    /* The successor of a demoted cluster has the transaction, and would not learn of a rollback. */
    bool is_recovering = prepared_recover_is_due(s->node);
    bool passes_fence = !commits && (is_recovering || !has_images(s->node));
    if (!passes_fence &&
        session_forbid_recovery(s, commits ? "COMMIT PREPARED" : "ROLLBACK PREPARED", err))
        return err->code;

    struct kv_finish how = {commits, passes_fence, delete_image,
                            &(struct ending){s->node, view_of_name(name)}};
    int rc = prepared_txn_finish(task, s, name, &how, err);
    if (rc == ERR_UNDEFINED_OBJECT && is_recovering && !commits)
        return prepared_recover_give_up(task, s, view_of_name(name), err);
    return rc;
}
