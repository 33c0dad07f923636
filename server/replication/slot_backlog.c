/* slot_backlog.c: exports the unconfirmed changes of a slot, and reads them in another cluster. */
#include "server/replication/slot_backlog.h"

#include "base/config/optimization.h"
#include "server/job/job_store.h"
#include "server/replication/stream_list.h"

/* ---- reading ---- */

static int read_row(struct task *task, const struct kv_journal_backlog *backlog, uint64_t number,
                    struct buf *row, struct err *err)
{
    struct job_key key = {JOB_SECTION_HANDOVER, backlog->id, number};
    int rc = job_store_read(task, backlog->ctx, key, row, err);
    if (rc || row->len)
        return rc;
    return err_set(err, ERR_SNAPSHOT_TOO_OLD,
                   "the requested changes of the previous primary have been removed");
}

static int fetch_page(struct task *task, const struct kv_journal_backlog *backlog, uint64_t lsn,
                      struct buf *page, struct err *err)
{
    if (read_row(task, backlog, 0, page, err))
        return err->code;

    for (size_t i = 0; i < page->len / sizeof lsn; i++)
        if (load_le64(page->data + (i * sizeof lsn)) > lsn)
            return read_row(task, backlog, i + 1, page, err);
    buf_reset(page);
    return 0;
}

struct kv_journal_reader *slot_backlog_open_reader(struct task *task, struct sql_node *node,
                                                   const struct slot *slot)
{
    uint32_t scope = (uint32_t)slot->db_oid;
    if (!slot_needs_backlog(slot))
        return kv_journal_open(task, node->kv, scope, &slot->progress.restart);

    struct kv_journal_backlog backlog = {fetch_page, node, slot->backlog_id};
    struct kv_journal_reader *reader = kv_journal_open(task, node->kv, scope, &slot->backlog_end);
    kv_journal_begin_with(reader, &backlog, &slot->progress.restart);
    return reader;
}

/* ---- writing ---- */

struct writer {
    const struct slot_backlog_export *to;
    uint64_t id, confirmed_lsn, last_lsn;
    struct buf index, page;
    bool is_full;
};

static void end_page(struct writer *w)
{
    buf_put_le64(&w->index, w->last_lsn);
    stream_list_put_backlog_row(w->to->entries, w->id, w->index.len / sizeof w->last_lsn, &w->page);
    buf_reset(&w->page);
}

static int write_pages(struct task *task, struct writer *w, struct kv_journal_reader *reader,
                       struct err *err)
{
    while (kv_journal_reached(reader).lsn < w->to->end_lsn) {
        w->is_full = w->last_lsn && env_mono_ns(task->env) > w->to->until;
        if (w->is_full)
            return 0;

        bool found = false;
        if (task_check(task, err) || kv_journal_next(task, reader, TASK_FOREVER, &found, err))
            return err->code;
        struct kv_journal_position at = kv_journal_reached(reader);
        if (!found || slot_lsn(&at) - KV_JOURNAL_MARGIN < w->confirmed_lsn)
            continue;

        uint64_t bytes = w->to->entries->len + w->page.len + kv_journal_current_size(reader);
        w->is_full = bytes > w->to->bytes_max;
        if (w->is_full)
            return 0;

        if (kv_journal_export(task, reader, &w->page, err))
            return err->code;
        w->last_lsn = at.lsn;
        if (w->page.len >= (size_t)OPTIMIZATION(journal_page_bytes))
            end_page(w);
    }

    if (w->page.len)
        end_page(w);
    if (w->index.len)
        stream_list_put_backlog_row(w->to->entries, w->id, 0, &w->index);
    return 0;
}

int slot_backlog_export(struct task *task, struct sql_node *node, struct slot *slot,
                        const struct slot_backlog_export *to, bool *is_complete, struct err *err)
{
    struct writer w = {.to = to, .confirmed_lsn = slot->progress.confirmed_lsn};
    env_random(node->env, &w.id, sizeof w.id);
    w.id = (w.id >> 2) | 1; /* The table of jobs sorts IDs as signed numbers. */

    size_t old_len = to->entries->len;
    struct kv_journal_reader *reader = slot_backlog_open_reader(task, node, slot);
    int rc = write_pages(task, &w, reader, err);
    kv_journal_close(reader);

    /* The consumer may have finished an earlier backlog meanwhile. The client then asks again. */
    if (rc == ERR_SNAPSHOT_TOO_OLD && slot_needs_backlog(slot))
        rc = err_set(err, ERR_SERIALIZATION_FAILURE, "replication slot \"%s\" has moved",
                     slot->name);

    *is_complete = !rc && !w.is_full;
    if (*is_complete) {
        slot->backlog_id = w.index.len ? w.id : 0;
        slot->backlog_end = (struct kv_journal_position){0};
    } else {
        to->entries->len = old_len;
    }
    buf_done(&w.index);
    buf_done(&w.page);
    return rc;
}

int slot_backlog_put_row(struct job_txn *t, struct buf_reader value, struct err *err)
{
    struct job_key key = {JOB_SECTION_HANDOVER, buf_take_le64(&value)};
    key.slot = buf_take_le64(&value);

    struct buf row = {.task = t->task};
    buf_put(&row, value.at, buf_reader_left(&value));
    int rc = job_store_put(t, key, &row, err);
    buf_done(&row);
    return rc;
}
