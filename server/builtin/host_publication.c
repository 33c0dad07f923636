/* host_publication.c: pg_get_publication_tables, pg_relation_is_publishable and
 * pg_logical_emit_message. */
#include "server/builtin/host_publication.h"

#include "base/hashmap.h"
#include "planner/catalog/database.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/publication/publication.h"
#include "server/catalog/session_catalog.h"
#include "server/session/replication_hooks.h"
#include "server/session/session_retry.h"
#include "server/session/session_standby.h"
#include "server/session/session_txid.h"
#include "storage/kv_cluster_version.h"
#include "storage/kv_journal.h"
#include "storage/tablet/store.h"
#include "types/type/array.h"
#include "types/type/record.h"

static struct datum list_columns(struct host_answer *a, const struct published *published)
{
    const struct cat_relation *relation = published->table->relation;
    int32_t count = 0;
    for (uint32_t i = 0; i < relation->n_columns; i++)
        count += publication_sends_column(published, &relation->columns[i]);
    if (!count || (a->view->pg_version < PG_18 && !publication_columns(published->member)))
        return datum_null(PHYS_BYTES);
    struct array_builder attnums;
    array_begin(&attnums, TYPE_INT2);
    array_shape(&attnums, 1, &count, &(int32_t){0});
    for (uint32_t i = 0; i < relation->n_columns; i++) {
        struct datum attnum = {
            .kind = PHYS_INT16, .dec_scale = -1, .u.i16 = (int16_t)relation->columns[i].attnum};
        if (publication_sends_column(published, &relation->columns[i]))
            array_add(&attnums, &attnum);
    }
    return array_end(&attnums, a->arena);
}

static void add_row(struct host_answer *a, const struct published *published, bool has_publication,
                    struct array_builder *rows)
{
    static const uint32_t types[] = {TYPE_OID, TYPE_OID, TYPE_INT2VECTOR, TYPE_PG_NODE_TREE};
    static const char *const names[] = {"pubid", "relid", "attrs", "qual"};
    enum { WIDTH = sizeof types / sizeof *types };
    const char *filter = published->filter;
    const struct datum values[WIDTH] = {
        datum_i64(published->publication->oid), datum_i64(published->table->oid),
        list_columns(a, published),
        filter ? datum_bytes(filter, (uint32_t)strlen(filter)) : datum_null(PHYS_BYTES)};
    uint32_t first = !has_publication;
    record_add_to_array(rows, types + first, names + first, values + first, WIDTH - first);
}

static int add_publication(struct host_answer *a, const struct datum *name, struct intmap *chosen,
                           struct err *err)
{
    if (name->null)
        return err_set(err, ERR_NULL_VALUE_NOT_ALLOWED,
                       "null array element not allowed in this context");
    const char *text =
        arena_strndup(a->arena, (const char *)view_data(&name->u.bytes), name->u.bytes.len);
    const struct cat_object *obj = catalog_view_named(a->view, CLASS_PUBLICATION, 0, text);
    if (!obj)
        return err_set(err, ERR_UNDEFINED_OBJECT, "publication \"%s\" does not exist", text);
    intmap_put(chosen, obj->oid, (void *)obj);
    return 0;
}

static bool is_sent_as_ancestor(struct host_answer *a, const struct intmap *chosen,
                                const struct cat_object *table)
{
    struct published other;
    for (size_t i = 0; is_partition(table) && i < chosen->entry_count; i++)
        if (publication_covers(a->view, chosen->entries[i].value, table, &other) && other.depth)
            return true;
    return false;
}

int host_publication_list_tables(struct host_answer *a, bool takes_array, struct err *err)
{
    struct task *task = a->host->session->task;
    struct intmap chosen;
    struct array names;
    struct array_builder rows;
    struct published published;
    intmap_init(&chosen);
    int rc = takes_array ? 0 : add_publication(a, &a->args[0], &chosen, err);
    if (takes_array && array_open(&a->args[0].u.bytes, &names))
        for (struct datum name; !rc && array_next(&names, &name); task_tick(task, 1))
            rc = add_publication(a, &name, &chosen, err);
    array_begin(&rows, TYPE_RECORD);
    for (size_t i = 0; !rc && i < chosen.entry_count; i++)
        for (uint64_t at = 0;
             publication_next_table(a->view, chosen.entries[i].value, &at, &published);
             task_tick(task, 10))
            if (!is_sent_as_ancestor(a, &chosen, published.table))
                add_row(a, &published, takes_array, &rows);
    *a->out = array_end(&rows, a->arena);
    intmap_done(&chosen);
    return rc;
}

void host_publication_test_relation(struct host_answer *a)
{
    uint32_t oid = arg_oid(a, 0), at;
    const struct cat_object *obj = catalog_view_object(a->view, oid);
    if ((obj && obj->relation) || catalog_view_index_by_oid(a->view, oid, &at))
        answer_bool(a, publication_may_have(a->view, obj));
    else
        answer_null(a);
}

static int append_message(struct task *task, struct host_answer *a, struct kv_txn *txn,
                          struct err *err)
{
    struct change change = {.kind = CHANGE_MESSAGE,
                            .message = {.is_transactional = a->args[0].u.b,
                                        .prefix = arg_text(a, 1),
                                        .content = view_data(&a->args[2].u.bytes),
                                        .len = a->args[2].u.bytes.len}};
    struct buf record = {.task = task};
    change_encode(&change, &record);
    int rc = kv_journal_append(task, txn, a->view->db_oid, record.data, (uint32_t)record.len, err);
    buf_done(&record);
    return rc;
}

static int commit_message(struct task *task, struct host_answer *a, hlc_time *commit_ts,
                          struct err *err)
{
    struct kv_txn_options options = {.isolation = KV_READ_COMMITTED, .class_ = TASK_TXN};
    session_bar_retries(a->host->session);
    struct kv_txn *txn = kv_txn_begin(a->host->session->node->kv, &options);
    if (!append_message(task, a, txn, err))
        return kv_commit(task, txn, commit_ts, err);
    kv_abort(task, txn);
    return err->code;
}

/* The statement's own catalog may be older than a slot that did not wait for it. */
static bool has_slot(struct session *s)
{
    struct catalog *newest = session_catalog_get(s, NULL);
    const struct cat_object *database = catalog_find(newest, s->db_oid);
    bool is_captured = database && database_attributes_get(database).capture != CAPTURE_NONE;
    catalog_unref(newest);
    return is_captured;
}

int host_publication_emit_message(struct task *task, struct host_answer *a, struct err *err)
{
    struct session *s = a->host->session;
    struct kv_journal_position position;
    hlc_time ts = hlc_now(store_hlc(s->node->store));
    if (session_forbid_recovery(s, "pg_logical_emit_message()", err))
        return err->code;
    /* A new slot waits for the transactions that have an ID. */
    if (a->args[0].u.b && session_txid_assign(task, s, err))
        return err->code;
    if (has_slot(s) && (a->args[0].u.b ? append_message(task, a, session_kv(s), err)
                                       : commit_message(task, a, &ts, err)))
        return err->code;
    if (kv_journal_position_at(task, s->node->kv, s->db_oid, ts, &position, err))
        return err->code;
    answer_int(a, (int64_t)(SLOT_LSN_BASE + position.lsn));
    return 0;
}
