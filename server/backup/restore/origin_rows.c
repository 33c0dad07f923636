/* origin_rows.c: selects and deletes the rows of the table of jobs that backups copy. */
#include "server/backup/restore/origin_rows.h"

#include "base/encoding/backup_wire.h"
#include "base/encoding/key.h"
#include "server/job/job_archive.h"
#include "server/subscription/subscription_store.h"

static_assert((int)BACKUP_ORIGINS == JOB_STORAGE, "cairnctl looks for this storage");

enum { KEY_SECTION, KEY_ID, KEY_SLOT, KEY_PART_COUNT };

static const struct job_key first_key = {JOB_SECTION_REPLICATION, ORIGIN_DEFINITION};
/* This row follows the origins, and exists if they are copied. Its value is the u8 version 1. */
static const struct job_key mark_key = {JOB_SECTION_REPLICATION, ORIGIN_STATE + 1};
static const struct job_key end_key = {JOB_SECTION_SUBSCRIPTION + 1};

void origin_rows_narrow(struct history_range *range, struct buf *key)
{
    if (range->after_len)
        return;

    struct job_key previous = {first_key.section, first_key.id - 1, UINT64_MAX};
    range->after_len = job_store_encode_key(previous, key).len;
    range->after = key->data;
    range->after_ts = 0;
}

/* Compares the key of a version with `key`, from the part `first_part` on. All parts have the same
 * width. */
static int compare_from(const struct history_version *v, struct job_key key, size_t first_part)
{
    struct buf bytes = {0};
    size_t len = job_store_encode_key(key, &bytes).len;
    size_t start = v->key_len == len ? len / KEY_PART_COUNT * first_part : 0;
    int order = key_compare(v->key + start, v->key_len - start, bytes.data + start, len - start);
    buf_done(&bytes);
    return order;
}

static bool is_copied(const struct history_version *v)
{
    int order = compare_from(v, mark_key, KEY_SECTION);
    if (order <= 0)
        return order < 0;
    if (compare_from(v, JOB_ARCHIVE_LSN_KEY, KEY_SECTION) == 0)
        return true;
    return compare_from(v, (struct job_key){.slot = SUBSCRIPTION_CONTROL}, KEY_SLOT) != 0 &&
           compare_from(v, (struct job_key){.slot = SUBSCRIPTION_STATUS}, KEY_SLOT) != 0;
}

bool origin_rows_select(const struct buf *read, struct history_range *range, struct buf *key,
                        struct buf *page)
{
    struct buf_reader in = buf_reader_of(read->data, read->len);
    if (!page->len)
        buf_put_u8(page, 0);
    page->data[0] |= buf_take_u8(&in);
    if (page->data[0] & HISTORY_COLLECTED)
        range->floor = range->ts;

    for (struct history_version v; history_take(&in, &v);) {
        if (compare_from(&v, end_key, KEY_SECTION) >= 0) {
            page->data[0] |= HISTORY_LAST;
            break;
        }
        if (is_copied(&v))
            history_put(page, &v);

        buf_reset(key);
        buf_put(key, v.key, v.key_len);
        range->after = key->data;
        range->after_len = key->len;
        range->after_ts = v.ts;
    }
    return page->len > 1 || page->data[0] & HISTORY_LAST;
}

static int delete_row(void *txn, struct job_key key, struct buf_reader value, struct err *err)
{
    return job_store_put(txn, key, NULL, err);
}

int origin_rows_clear(struct job_txn *t, bool are_copied, struct err *err)
{
    uint8_t version = 1;
    struct buf mark = {&version, 1};
    int rc = job_store_scan(t, first_key, end_key, delete_row, t, err);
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
