/* origin_rows.c: selects and deletes the range of the origins in the table of jobs. */
#include "server/backup/restore/origin_rows.h"

#include "base/encoding/backup_wire.h"
#include "base/encoding/key.h"

_Static_assert((int)BACKUP_ORIGINS == JOB_STORAGE, "cairnctl looks for this storage");

static const struct job_key first_key = {JOB_SECTION_REPLICATION, ORIGIN_DEFINITION};
/* This row follows the origins, and exists if they are copied. Its value is the u8 version 1. */
static const struct job_key mark_key = {JOB_SECTION_REPLICATION, ORIGIN_STATE + 1};

void origin_rows_narrow(struct history_range *range, struct buf *key)
{
    if (range->after_len)
        return;

    struct job_key previous = {first_key.section, first_key.id - 1, UINT64_MAX};
    range->after_len = job_store_encode_key(previous, key).len;
    range->after = key->data;
    range->after_ts = 0;
}

void origin_rows_cut(struct buf *page)
{
    struct buf_reader in = buf_reader_of(page->data, page->len);
    struct history_version v;
    struct buf end = {0};
    uint8_t flags = buf_take_u8(&in);
    (void)job_store_encode_key(mark_key, &end);

    for (const uint8_t *start = in.at; history_take(&in, &v); start = in.at) {
        if (key_compare(v.key, v.key_len, end.data, end.len) >= 0) {
            page->len = (size_t)(start - page->data);
            page->data[0] = flags | HISTORY_LAST;
            break;
        }
    }
    buf_done(&end);
}

static int delete_row(void *txn, struct job_key key, struct buf_reader value, struct err *err)
{
    return job_store_put(txn, key, NULL, err);
}

int origin_rows_clear(struct job_txn *t, bool are_copied, struct err *err)
{
    uint8_t version = 1;
    struct buf mark = {&version, 1};
    int rc = job_store_scan(t, first_key, mark_key, delete_row, t, err);
    return rc ? rc : job_store_put(t, mark_key, are_copied ? &mark : NULL, err);
}

int origin_rows_are_copied(struct task *task, struct sql_node *node, bool *out, struct err *err)
{
    struct buf mark = {0};
    int rc = job_store_read(task, node, mark_key, &mark, err);
    if (!rc)
        *out = mark.len > 0;
    buf_done(&mark);
    return rc;
}
