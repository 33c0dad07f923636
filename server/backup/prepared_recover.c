/* prepared_recover.c: prepares the images that have no transaction, and then admits writes. */
#include "server/backup/prepared_recover.h"

#include "base/encoding/row_inherit.h"
#include "base/runtime/fan_out.h"
#include "planner/catalog/cluster_mark.h"
#include "planner/catalog/cluster_setting.h"
#include "planner/catalog/role.h"
#include "server/backup/backup.h"
#include "server/backup/prepared_replay.h"
#include "server/catalog/node_catalog.h"
#include "server/routine/routine.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/common/ddl_cluster_role.h"
#include "storage/kv_fence.h"
#include "storage/tablet/store.h"

#define POLL_NS UINT64_C(50000000)

enum { FIBER_COUNT = 16 };

static int list_prepared(struct task *task, struct sql_node *node, struct arena *arena,
                         struct kv_prepared_xact **out, uint32_t *count, struct err *err)
{
    return kv_prepared_xact_list(task, node->kv, catalog_storage_schema(CATALOG_NAME), arena, out,
                                 count, err);
}

/* ---- the mark ---- */

static int put_mark(struct ddl *d, bool is_pending, struct err *err)
{
    const struct cat_object *old;
    if (ddl_take(d, OID_CLUSTER, &old, err))
        return err->code;

    struct cat_object *new =
        old ? cat_object_copy(old) : cat_object_create(CLASS_CLUSTER, OID_CLUSTER, 0, "cluster");
    cluster_mark_set(new, CLUSTER_MARK_RECOVERS, is_pending ? "1" : NULL);
    return ddl_put(d, old, new, err);
}

static int remove_mark(struct task *task, struct session *s, struct err *err)
{
    struct ddl d = {.task = task, .s = s, .arena = &s->message_arena};
    s->txn.isolation = KV_READ_COMMITTED;
    s->txn.read_only = false;
    s->txn.ran_statement = true;
    int rc = ddl_begin(&d, err);
    if (!rc) {
        kv_txn_pass_fence(d.txn);
        rc = put_mark(&d, false, err);
    }
    ddl_done(&d);

    struct err ignored; /* A rollback takes effect even if it reports an error. */
    int ended = s->above->routines->end(task, s, !rc, false, rc ? &ignored : err);
    return rc ? rc : ended;
}

int prepared_recover_schedule(struct ddl *d, struct err *err)
{
    struct buf headers = {0};
    int rc = prepared_image_list(&(struct job_txn){d->task, d->s->node, d->txn}, &headers, err);
    if (!rc && headers.len)
        rc = put_mark(d, true, err);
    buf_done(&headers);
    return rc;
}

bool prepared_recover_is_due(struct sql_node *node)
{
    struct catalog *catalog = node_catalog_get(node->catalog, NULL);
    struct cluster_role role;
    cluster_role_read(catalog, &role);
    bool is_due = catalog && role.kind == CLUSTER_PRIMARY &&
                  cluster_mark_get(catalog_find(catalog, OID_CLUSTER), CLUSTER_MARK_RECOVERS);
    catalog_unref(catalog);
    return is_due;
}

/* ---- one image ---- */

struct image {
    struct prepared_header header;
    struct buf header_bytes, body;
};

static int read_body(struct job_txn *t, void *image, struct err *err)
{
    struct image *im = image;
    return prepared_image_read_body(t, &im->header, &im->body, err);
}

/* Leaves im->header_bytes empty if there is no such image. */
static int read_image(struct task *task, struct sql_node *node, struct bytes_view name,
                      struct image *im, struct err *err)
{
    if (prepared_image_read_header(task, node, name, &im->header_bytes, err))
        return err->code;
    if (!im->header_bytes.len)
        return 0;

    struct buf_reader bytes = buf_reader_of(im->header_bytes.data, im->header_bytes.len);
    int rc = prepared_header_decode(bytes, &im->header, err);
    return rc ? rc : job_store_run(task, node, read_body, im, err);
}

/* Returns whether the replay has to read long values. It reports a malformed body. */
static bool inherits_values(struct task *task, const struct buf *bytes)
{
    struct prepared_body body;
    struct err ignored;
    if (prepared_body_decode(buf_reader_of(bytes->data, bytes->len), &body, &ignored))
        return false;

    for (struct prepared_part part; prepared_part_take(&body.parts, &part);)
        for (struct kv_prepared_item item; prepared_item_take(&part.items, &item);
             task_tick(task, 1))
            if (item.op == KV_PREPARED_PUT && row_inherits(view_data(&item.data), item.data.len))
                return true;
    return false;
}

/* Does nothing if the name is in use, or if the transaction has ended since it was listed. If it
 * has long values and `postponed` is not NULL, only appends the name to that array. */
static int prepare_again(struct task *task, struct session *s, struct bytes_view name,
                         struct buf *postponed, struct err *err)
{
    const struct kv_schema *names = catalog_storage_schema(CATALOG_NAME);
    struct kv_txn *txn = NULL;
    if (kv_prepared_begin_copy(task, s->node->kv, names, name, &txn, err))
        return err->code;
    if (!txn)
        return 0;

    struct image im = {0};
    int rc = read_image(task, s->node, name, &im, err);
    bool is_due = !rc && im.header_bytes.len;
    if (is_due && postponed && inherits_values(task, &im.body)) {
        buf_put(postponed, &name, sizeof name);
        is_due = false;
    }

    if (is_due)
        rc = prepared_replay(task, s->node, buf_reader_of(im.body.data, im.body.len), txn, err);
    if (is_due && !rc)
        rc = kv_prepare_transaction(task, txn, names, name, im.header.note, err);
    else
        kv_abort(task, txn);
    buf_done(&im.header_bytes);
    buf_done(&im.body);
    return rc;
}

static int explain_failure(struct bytes_view name, struct err *err)
{
    struct err cause = *err;
    err_set(err, cause.code, "could not prepare transaction \"%.*s\" again: %s", (int)name.len,
            (const char *)view_data(&name), cause.message);
    return err_hint(err, "The cluster refuses writes, and keeps trying. Remove the cause, or give "
                         "the transaction up with ROLLBACK PREPARED as a superuser.");
}

/* ---- all images ---- */

static bool has_name(const struct kv_prepared_xact *all, uint32_t count,
                     const struct bytes_view *name)
{
    for (uint32_t i = 0; i < count; i++)
        if (view_compare(&all[i].name, name) == 0)
            return true;
    return false;
}

/* The names of the images that several fibers prepare. */
struct backlog {
    struct session *s;
    struct buf names; /* It is an array of struct bytes_view. */
    struct buf *postponed;
    size_t next;
};

static int work_off(struct task *task, void *backlog, uint32_t fiber, struct err *err)
{
    struct backlog *b = backlog;
    const struct bytes_view *names = (const struct bytes_view *)b->names.data;
    while (b->next < b->names.len / sizeof *names) {
        struct bytes_view name = names[b->next++];
        if (prepare_again(task, b->s, name, b->postponed, err))
            return explain_failure(name, err);
    }
    return 0;
}

/* Sets *is_complete if every image had its transaction already. */
static int prepare_missing(struct task *task, struct session *s, bool *is_complete, struct err *err)
{
    struct buf headers = {0};
    struct arena arena;
    struct kv_prepared_xact *all = NULL;
    uint32_t count = 0;
    arena_init(&arena, NULL);
    int rc = prepared_image_read_list(task, s->node, &headers, err);
    if (!rc)
        rc = list_prepared(task, s->node, &arena, &all, &count, err);

    struct backlog large = {s}, small = {s, .postponed = &large.names};
    struct buf_reader list = buf_reader_of(headers.data, headers.len);
    for (struct prepared_header header; !rc && prepared_header_take(&list, &header);) {
        task_tick(task, count);
        if (!has_name(all, count, &header.name))
            buf_put(header.row_count > 1 ? &large.names : &small.names, &header.name,
                    sizeof header.name);
    }
    *is_complete = !small.names.len && !large.names.len;

    /* Each takes several round trips, during which the cluster refuses writes. Large images go one
     * at a time, because their copies in memory could crowd each other out. */
    if (!rc && small.names.len)
        rc = fan_out(task, "prepared_recover", FIBER_COUNT, work_off, &small, err);
    if (!rc)
        rc = work_off(task, &large, 0, err);

    buf_done(&small.names);
    buf_done(&large.names);
    arena_done(&arena);
    buf_done(&headers);
    return rc;
}

int prepared_recover_run(struct task *task, struct session *s, struct err *err)
{
    while (prepared_recover_is_due(s->node)) {
        bool is_complete = false;
        if (prepare_missing(task, s, &is_complete, err))
            return err->code;
        if (is_complete)
            return remove_mark(task, s, err);
        /* Another node may be preparing one of them. */
        if (task_sleep(task, POLL_NS, err))
            return err->code;
    }
    return 0;
}

/* ---- transactions that do not come back ---- */

static int delete_image(struct job_txn *t, void *name, struct err *err)
{
    return prepared_image_delete(t, *(const struct bytes_view *)name, err);
}

int prepared_recover_give_up(struct task *task, struct session *s, struct bytes_view name,
                             struct err *err)
{
    const struct err missing = *err;
    if (!role_is_superuser(&s->view, s->role_oid))
        return missing.code;

    /* The lock on the name keeps the recovery from preparing the image meanwhile. */
    struct kv_txn *guard = NULL;
    if (kv_prepared_begin_copy(task, s->node->kv, catalog_storage_schema(CATALOG_NAME), name,
                               &guard, err))
        return err->code;
    if (!guard) {
        err_set(err, ERR_OBJECT_IN_USE, "prepared transaction with identifier \"%.*s\" is busy",
                (int)name.len, (const char *)view_data(&name));
        return err_hint(err, "The cluster is preparing it again. Repeat the statement.");
    }

    struct buf header = {0};
    int rc = prepared_image_read_header(task, s->node, name, &header, err);
    if (!rc && !header.len) {
        *err = missing;
        rc = missing.code;
    }
    if (!rc)
        rc = job_store_run(task, s->node, delete_image, &name, err);
    kv_abort(task, guard);
    buf_done(&header);
    return rc;
}

int prepared_recover_discard(struct ddl *d, struct err *err)
{
    struct sql_node *node = d->s->node;
    struct kv_prepared_xact *all = NULL;
    uint32_t count = 0;
    if (list_prepared(d->task, node, d->arena, &all, &count, err))
        return err->code;
    if (!count)
        return 0;

    struct cluster_role role;
    if (ddl_take_cluster_role(d, &role, err))
        return err->code;

    struct kv_txn_options options = session_kv_options(d->s);
    for (uint32_t i = 0; role.kind == CLUSTER_STANDBY && i < count; i++) {
        bool found = false;
        if (kv_finish_prepared(d->task, node->kv, &options, &all[i],
                               &(struct kv_finish){.passes_fence = true}, &found, err))
            return err->code;
    }
    return 0;
}
